// Bench is a worker of tests/clients/bench: bench tholos|gocql HOST.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"syscall"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"tholos.invalid/tholos.git/client/go/tholos"
)

const read, write = "SELECT v FROM k.t WHERE k = ?", "INSERT INTO k.t (k, v) VALUES (?, ?)"

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect(client, host string) map[string]func(key int) error {
	ctx, value := context.Background(), strings.Repeat("v", 100)
	if client == "gocql" {
		session, err := gocql.NewCluster(host).CreateSession()
		check(err)
		return map[string]func(int) error{
			"read":  func(key int) error { return session.Query(read, key).Scan(new(string)) },
			"write": func(key int) error { return session.Query(write, key, value).Exec() },
		}
	}
	db, err := tholos.Connect(ctx, tholos.Config{Hosts: []string{host}})
	check(err)
	return map[string]func(int) error{
		"read":  func(key int) error { return db.QueryRow(ctx, read, key).Scan(new(string)) },
		"write": func(key int) error { return db.Exec(ctx, write, key, value) },
	}
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func main() {
	requests := connect(os.Args[1], os.Args[2])
	for {
		var kind string
		var inFlight, count int
		if _, err := fmt.Scanln(&kind, &inFlight, &count); err != nil {
			return
		}
		began := cpuSeconds()
		var group sync.WaitGroup
		for first := range inFlight {
			group.Go(func() {
				for key := first; key < count; key += inFlight {
					check(requests[kind](key))
				}
			})
		}
		group.Wait()
		fmt.Printf("ok\t%f\n", cpuSeconds()-began)
	}
}
