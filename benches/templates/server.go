// A store in memory that reads just enough of HTTP for `GET /KEY` and `PUT /KEY`.
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
)

var values sync.Map

func serve(connection net.Conn) {
	defer connection.Close()
	reader := bufio.NewReader(connection)
	for {
		first, err := reader.ReadString('\n')
		if err != nil {
			return
		}
		length := 0
		for line := first; len(line) > 2; {
			line, _ = reader.ReadString('\n')
			if name, value, _ := strings.Cut(line, ":"); strings.EqualFold(name, "content-length") {
				length, _ = strconv.Atoi(strings.TrimSpace(value))
			}
		}
		body := make([]byte, length)
		if _, err := io.ReadFull(reader, body); err != nil {
			return
		}
		words := strings.Fields(first)
		status, answer := 200, ""
		if words[0] == "PUT" {
			values.Store(words[1], string(body))
		} else if value, ok := values.Load(words[1]); ok {
			answer = value.(string)
		} else {
			status = 404
		}
		fmt.Fprintf(connection, "HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s", status, len(answer), answer)
	}
}

func main() {
	// The other core belongs to the client.
	runtime.GOMAXPROCS(1)
	listener, err := net.Listen("tcp", os.Args[1])
	for err == nil {
		var connection net.Conn
		if connection, err = listener.Accept(); err == nil {
			go serve(connection)
		}
	}
	log.Fatal(err)
}
