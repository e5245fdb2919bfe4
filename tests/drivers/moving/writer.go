// Writes at QUORUM until standard input ends; see ../moving_test.py.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

func main() {
	session, err := gocql.NewCluster(os.Args[1]).CreateSession()
	if err != nil {
		log.Fatal(err)
	}
	defer session.Close()
	var ended atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		ended.Store(true)
	}()
	// Without a policy this driver retries nothing.
	retries := &gocql.SimpleRetryPolicy{NumRetries: 2}
	written, failed := 0, 0
	fmt.Println("started")
	for ; !ended.Load(); time.Sleep(20 * time.Millisecond) {
		query := session.Query("INSERT INTO k.t (driver, id) VALUES ('go', ?)", written)
		if err := query.Consistency(gocql.Quorum).Idempotent(true).RetryPolicy(retries).Exec(); err != nil {
			failed++
			log.Print(err)
		} else {
			written++
		}
	}
	var hosts []string
	for _, host := range session.GetHosts() {
		if host.IsUp() {
			hosts = append(hosts, host.ConnectAddress().String())
		}
	}
	slices.Sort(hosts)
	fmt.Println(written, failed, strings.Join(hosts, " "))
}
