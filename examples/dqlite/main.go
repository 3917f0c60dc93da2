// A node of dqlite that runs each HTTP request as one transaction. Its argument lists the nodes to join.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/canonical/go-dqlite/app"
	"github.com/canonical/go-dqlite/client"
)

// A list and a set have a row for each element, and an account has one for each change of its balance.
const schema = "CREATE TABLE IF NOT EXISTS rows (key INT, value INT); CREATE INDEX IF NOT EXISTS by_key ON rows (key)"

const accounts, openingBalance = 4, 25

var errOverdrawn = errors.New("the account has too little money")

type arguments struct {
	Key, Value, From, To, Amount int64
	Txn                          [][3]any
}

// transaction keeps its first error, and does nothing after it.
type transaction struct {
	*sql.Tx
	err error
}

func (t *transaction) insert(key, value int64) {
	if t.err == nil {
		_, t.err = t.Exec("INSERT INTO rows VALUES (?, ?)", key, value)
	}
}

func (t *transaction) values(key int64) []int64 {
	values := []int64{}
	var rows *sql.Rows
	if t.err == nil {
		rows, t.err = t.Query("SELECT value FROM rows WHERE key = ? ORDER BY rowid", key)
	}
	if t.err != nil {
		return nil
	}
	defer rows.Close()
	for t.err == nil && rows.Next() {
		values = append(values, 0)
		t.err = rows.Scan(&values[len(values)-1])
	}
	t.err = errors.Join(t.err, rows.Err())
	return values
}

func (t *transaction) balance(bank, account int64) int64 {
	balance := int64(openingBalance)
	for _, change := range t.values(bank*accounts + account) {
		balance += change
	}
	return balance
}

func (t *transaction) perform(operation string, a arguments) any {
	switch operation {
	case "/list_txn":
		for place, access := range a.Txn {
			if key := int64(access[1].(float64)); access[0] == "r" {
				a.Txn[place][2] = t.values(key)
			} else {
				t.insert(key, int64(access[2].(float64)))
			}
		}
		return a.Txn
	case "/transfer":
		if t.balance(a.Key, a.From) < a.Amount && t.err == nil {
			t.err = errOverdrawn
		}
		t.insert(a.Key*accounts+a.From, -a.Amount)
		t.insert(a.Key*accounts+a.To, a.Amount)
	case "/read_balances":
		return []int64{t.balance(a.Key, 0), t.balance(a.Key, 1), t.balance(a.Key, 2), t.balance(a.Key, 3)}
	case "/add":
		t.insert(a.Key, a.Value)
	case "/read_set":
		return t.values(a.Key)
	}
	return nil
}

// transact only reports a definite failure if the commit was never sent.
func transact(db *sql.DB) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var a arguments
		var result any
		t := &transaction{err: json.NewDecoder(r.Body).Decode(&a)}
		if t.err == nil {
			t.Tx, t.err = db.BeginTx(r.Context(), nil)
		}
		if t.err == nil {
			defer t.Rollback()
			result = t.perform(r.URL.Path, a)
		}
		if t.err == errOverdrawn {
			http.Error(w, t.err.Error(), http.StatusConflict)
		} else if t.err != nil {
			http.Error(w, "not committed: "+t.err.Error(), http.StatusServiceUnavailable)
		} else if err := t.Commit(); err != nil {
			http.Error(w, "commit: "+err.Error(), http.StatusInternalServerError)
		} else {
			json.NewEncoder(w).Encode(result)
		}
	}
}

// admin answers with the result of a request to the node that `connect` finds.
func admin(connect func(context.Context) (*client.Client, error), ask func(*client.Client, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		c, err := connect(r.Context())
		if err == nil {
			defer c.Close()
			err = ask(c, r)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

func remove(leader *client.Client, r *http.Request) error {
	members, err := leader.Cluster(r.Context())
	for _, member := range members {
		if member.Address == r.FormValue("address") {
			return leader.Remove(r.Context(), member.ID)
		}
	}
	return err
}

func main() {
	options := []app.Option{
		app.WithAddress(os.Getenv("QUORATE_IP") + ":9001"),
		app.WithNetworkLatency(20 * time.Millisecond),
		app.WithRolesAdjustmentFrequency(time.Second),
	}
	if len(os.Args) > 1 {
		options = append(options, app.WithCluster(strings.Split(os.Args[1], ",")))
	}
	node, err := app.New(os.Getenv("QUORATE_DIR"), options...)
	if err != nil {
		log.Fatal(err)
	}
	node.Ready(context.Background())
	db, err := node.Open(context.Background(), "test")
	for ; err != nil; db, err = node.Open(context.Background(), "test") {
		log.Print(err)
	}
	for _, err := db.Exec(schema); err != nil; _, err = db.Exec(schema) {
		time.Sleep(100 * time.Millisecond)
	}
	http.Handle("/", transact(db))
	http.HandleFunc("/ready", func(http.ResponseWriter, *http.Request) {})
	http.Handle("/remove", admin(node.Leader, remove))
	http.Handle("/leads", admin(node.Client, func(own *client.Client, r *http.Request) error {
		leader, err := own.Leader(r.Context())
		if err == nil && leader.ID != node.ID() {
			err = errors.New("another node leads")
		}
		return err
	}))
	log.Fatal(http.ListenAndServe(":8000", nil))
}
