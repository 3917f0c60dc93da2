// A small key-value store on hashicorp/raft, as an example of a server that Quorate tests without changes.
//
// Reads go through the log like writes, so the store is linearizable. Two flags break it on purpose.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

const (
	clientPort = "8000"
	raftPort   = "7000"
	timeout    = 900 * time.Millisecond
)

var (
	name       = flag.String("name", "", "name of this node")
	ip         = flag.String("ip", "", "address of this node")
	dir        = flag.String("dir", "", "directory of the data")
	bootstrap  = flag.Bool("bootstrap", false, "found a new cluster")
	election   = flag.Duration("election", 400*time.Millisecond, "election timeout")
	localReads = flag.Bool("local-reads", false, "bug: each node answers reads from its own state")
	noSync     = flag.Bool("no-sync", false, "bug: the log is never synced to disk")
)

// command is an entry of the log.
type command struct {
	Op       string `json:"op"`
	Key      string `json:"key"`
	Expected *int64 `json:"expected"`
	Value    *int64 `json:"value"`
}

// result has the value that a command found.
type result struct {
	Value   *int64 `json:"value"`
	Differs bool   `json:"differs,omitempty"`
}

// registers is the replicated state machine.
type registers struct {
	mutex  sync.Mutex
	values map[string]int64
}

func (r *registers) Apply(entry *raft.Log) any {
	var c command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		log.Fatalf("entry %d is damaged: %v", entry.Index, err)
	}
	return r.execute(c)
}

func (r *registers) execute(c command) result {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	var found result
	if value, ok := r.values[c.Key]; ok {
		found.Value = &value
	}
	if c.Op == "cas" {
		bothMissing := found.Value == nil && c.Expected == nil
		bothEqual := found.Value != nil && c.Expected != nil && *found.Value == *c.Expected
		found.Differs = !bothMissing && !bothEqual
	}
	if c.Op != "read" && !found.Differs {
		r.values[c.Key] = *c.Value
	}
	return found
}

func (r *registers) Snapshot() (raft.FSMSnapshot, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return snapshot(maps.Clone(r.values)), nil
}

func (r *registers) Restore(source io.ReadCloser) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.values = map[string]int64{}
	return json.NewDecoder(source).Decode(&r.values)
}

type snapshot map[string]int64

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (snapshot) Release() {}

type server struct {
	node  *raft.Raft
	state *registers
}

// register serves GET, PUT and POST (compare-and-set) of /keys/KEY.
func (s server) register(w http.ResponseWriter, r *http.Request) {
	var c command
	if r.Method != http.MethodGet && (json.NewDecoder(r.Body).Decode(&c) != nil || c.Value == nil) {
		http.Error(w, "expected JSON with a value", http.StatusBadRequest)
		return
	}
	c.Op = map[string]string{http.MethodGet: "read", http.MethodPut: "write", http.MethodPost: "cas"}[r.Method]
	c.Key = r.PathValue("key")
	if c.Op == "read" && *localReads {
		_ = json.NewEncoder(w).Encode(s.state.execute(c))
		return
	}
	entry, _ := json.Marshal(c)
	applied := s.node.Apply(entry, timeout)
	if s.failed(w, r, applied.Error()) {
		return
	}
	found := applied.Response().(result)
	if found.Differs {
		w.WriteHeader(http.StatusPreconditionFailed)
	}
	_ = json.NewEncoder(w).Encode(found)
}

// failed answers a request that Raft has not carried out. Only ErrNotLeader means that it never will.
func (s server) failed(w http.ResponseWriter, r *http.Request, err error) bool {
	leader, id := s.node.LeaderWithID()
	host, _, _ := net.SplitHostPort(string(leader))
	switch {
	case err == nil:
		return false
	case !errors.Is(err, raft.ErrNotLeader):
		http.Error(w, "outcome unknown: "+err.Error(), http.StatusGatewayTimeout)
	case host == "" || string(id) == *name:
		http.Error(w, "no leader", http.StatusServiceUnavailable)
	default:
		http.Redirect(w, r, "http://"+net.JoinHostPort(host, clientPort)+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	}
	return true
}

// admin serves a request of an operator about the node in its query.
func (s server) admin(act func(id raft.ServerID, address raft.ServerAddress) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		address := net.JoinHostPort(r.FormValue("ip"), raftPort)
		s.failed(w, r, act(raft.ServerID(r.FormValue("name")), raft.ServerAddress(address)))
	}
}

func open(state *registers) (*raft.Raft, error) {
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = raft.ServerID(*name), "INFO"
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = *election, *election, *election
	config.TrailingLogs = 100
	transport, err := raft.NewTCPTransport(net.JoinHostPort(*ip, raftPort), nil, 3, time.Second, os.Stderr)
	if err != nil {
		return nil, err
	}
	store, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(*dir, "raft.db"), NoSync: *noSync})
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStore(*dir, 2, os.Stderr)
	if err != nil {
		return nil, err
	}
	// The directory has to list the new file after a power failure, too.
	if parent, err := os.Open(*dir); err != nil || errors.Join(parent.Sync(), parent.Close()) != nil {
		return nil, errors.New("cannot sync " + *dir)
	}
	node, err := raft.NewRaft(config, state, store, store, snapshots, transport)
	if err != nil || !*bootstrap {
		return node, err
	}
	alone := []raft.Server{{ID: config.LocalID, Address: transport.LocalAddr()}}
	return node, node.BootstrapCluster(raft.Configuration{Servers: alone}).Error()
}

func main() {
	flag.Parse()
	state := &registers{values: map[string]int64{}}
	node, err := open(state)
	if err != nil {
		log.Fatal(err)
	}
	s := server{node, state}
	for _, method := range []string{"GET", "PUT", "POST"} {
		http.HandleFunc(method+" /keys/{key}", s.register)
	}
	http.Handle("/join", s.admin(func(id raft.ServerID, address raft.ServerAddress) error {
		return node.AddVoter(id, address, 0, timeout).Error()
	}))
	http.Handle("/leave", s.admin(func(id raft.ServerID, _ raft.ServerAddress) error {
		return node.RemoveServer(id, 0, timeout).Error()
	}))
	http.Handle("/lead", s.admin(func(id raft.ServerID, address raft.ServerAddress) error {
		return node.LeadershipTransferToServer(id, address).Error()
	}))
	http.Handle("/snapshot", s.admin(func(raft.ServerID, raft.ServerAddress) error {
		return node.Snapshot().Error()
	}))
	log.Fatal(http.ListenAndServe(net.JoinHostPort(*ip, clientPort), nil))
}
