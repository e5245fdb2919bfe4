package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

const (
	clientCount = 18
	// The clients compete for this many partitions at a time.
	partitionsAtOnce = 3
	// A partition is then left for a new one, which keeps each history small enough to be checked.
	requestsPerPartition = 120
)

// connect returns a session that uses this node alone and repeats nothing.
func connect(n *node) (*gocql.Session, error) {
	config := gocql.NewCluster(n.space.address)
	config.ProtoVersion = 4
	config.NumConns = 1
	config.Consistency = gocql.Quorum
	config.SerialConsistency = gocql.Serial
	config.DefaultTimestamp = false
	config.Timeout = 12 * time.Second
	config.ConnectTimeout = 2 * time.Second
	config.MaxWaitSchemaAgreement = time.Second
	config.DisableInitialHostLookup = true
	config.HostFilter = gocql.WhiteListHostFilter(n.space.address)
	config.RetryPolicy = &gocql.SimpleRetryPolicy{NumRetries: 0}
	config.Logger = gocql.NewLogger(gocql.LogLevelNone)
	return config.CreateSession()
}

type history struct {
	operations []porcupine.Operation
	begun      int
	latest     rows // The clients expect what one of them saw last.
}

// A recorder hands out requests and keeps the history of each partition.
type recorder struct {
	start time.Time

	mutex      sync.Mutex
	partitions []*history
	current    [partitionsAtOnce]int
	values     int64
	outcomes   [len(outcomeNames)]int
	reads      int
	unexpected error
}

func newRecorder() *recorder {
	r := &recorder{start: time.Now()}
	for slot := range r.current {
		r.open(slot)
	}
	return r
}

func (r *recorder) open(slot int) {
	r.current[slot] = len(r.partitions)
	r.partitions = append(r.partitions, &history{})
}

func (r *recorder) next() (key int, asked request) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	slot := rand.IntN(partitionsAtOnce)
	key = r.current[slot]
	partition := r.partitions[key]
	if partition.begun++; partition.begun == requestsPerPartition {
		r.open(slot)
	}
	if rand.IntN(5) < 2 {
		return key, request{read: true}
	}
	r.values++
	row := rand.IntN(len(rows{}))
	asked = request{row: row, expected: partition.latest[row], next: r.values}
	if asked.expected != absent && rand.IntN(8) == 0 {
		asked.next = absent
	}
	return key, asked
}

func readRows(session *gocql.Session, key int) (response, error) {
	var answer response
	iterator := session.Query("SELECT c, v FROM linear.rows WHERE p = ?", key).Consistency(gocql.Serial).Iter()
	var row int
	var value int64
	for iterator.Scan(&row, &value) {
		answer.seen[row] = value
	}
	return answer, iterator.Close()
}

func writeRow(session *gocql.Session, key int, asked request) (response, error) {
	query := session.Query("UPDATE linear.rows SET v = ? WHERE p = ? AND c = ? IF v = ?", asked.next, key, asked.row, asked.expected)
	if asked.expected == absent {
		query = session.Query("INSERT INTO linear.rows (p, c, v) VALUES (?, ?, ?) IF NOT EXISTS", key, asked.row, asked.next)
	} else if asked.next == absent {
		query = session.Query("DELETE FROM linear.rows WHERE p = ? AND c = ? IF v = ?", key, asked.row, asked.expected)
	}
	found := map[string]any{}
	wasApplied, err := query.MapScanCAS(found)
	if wasApplied {
		return response{outcome: applied}, err
	}
	answer := response{outcome: notApplied}
	answer.seen[asked.row], _ = found["v"].(int64)
	return answer, err
}

// outcomeOf tells what an error promises. An error that no fault explains is returned.
func outcomeOf(err error) (outcome, error) {
	var fromNode gocql.RequestError
	if !errors.As(err, &fromNode) {
		var dial *net.OpError
		if errors.Is(err, gocql.ErrNoConnections) || (errors.As(err, &dial) && dial.Op == "dial") {
			return refused, nil
		}
		return lost, nil
	}
	switch fromNode.Code() {
	case gocql.ErrCodeUnavailable, gocql.ErrCodeOverloaded, gocql.ErrCodeBootstrapping:
		return refused, nil
	case gocql.ErrCodeWriteTimeout, gocql.ErrCodeWriteFailure, gocql.ErrCodeReadTimeout, gocql.ErrCodeReadFailure:
		return timedOut, nil
	}
	return lost, err
}

// perform sends one request and records it. Its error is that of the driver.
func (r *recorder) perform(session *gocql.Session, client, key int, asked request) error {
	operation := porcupine.Operation{ClientId: client, Input: asked, Call: int64(time.Since(r.start))}
	var answer response
	var err, unexpected error
	if asked.read {
		answer, err = readRows(session, key)
	} else {
		answer, err = writeRow(session, key, asked)
	}
	operation.Return = int64(time.Since(r.start))
	if err != nil {
		answer = response{}
		if answer.outcome, unexpected = outcomeOf(err); asked.read {
			answer.outcome = refused
		}
	}
	if answer.outcome == lost {
		operation.Return = math.MaxInt64
	}
	operation.Output = answer

	r.mutex.Lock()
	defer r.mutex.Unlock()
	if unexpected != nil && r.unexpected == nil {
		r.unexpected = fmt.Errorf("a node answered with an error that no fault explains: %w", unexpected)
	}
	partition := r.partitions[key]
	// A refused write stays out of the history, so that a read of its value cannot be explained.
	if answer.outcome != refused {
		partition.operations = append(partition.operations, operation)
	}
	if asked.read && err == nil {
		r.reads++
		partition.latest = answer.seen
		return nil
	}
	r.outcomes[answer.outcome]++
	if answer.outcome == applied {
		partition.latest[asked.row] = asked.next
	} else if answer.outcome == notApplied {
		partition.latest[asked.row] = answer.seen[asked.row]
	}
	return err
}

// runClient stays with one node until its connection fails or a few seconds have passed.
func (r *recorder) runClient(running context.Context, c *cluster, client int) {
	for running.Err() == nil {
		session, err := connect(pick(c.nodes()))
		if err != nil {
			pause(running, 50*time.Millisecond, 200*time.Millisecond)
			continue
		}
		for until := time.Now().Add(3*time.Second + rand.N(5*time.Second)); running.Err() == nil && time.Now().Before(until); {
			key, asked := r.next()
			err := r.perform(session, client, key, asked)
			var fromNode gocql.RequestError
			if err != nil && !errors.As(err, &fromNode) {
				break
			}
			if err != nil {
				pause(running, 100*time.Millisecond, 300*time.Millisecond)
			}
			pause(running, 0, 30*time.Millisecond)
		}
		session.Close()
	}
}

// readEverything ends each history with a read, which shows a write that was lost or that came late.
func (r *recorder) readEverything(c *cluster) error {
	key := 0
	return c.retry("the final reads", func() error {
		session, err := connect(pick(c.nodes()))
		if err != nil {
			return err
		}
		defer session.Close()
		for ; key < len(r.partitions); key++ {
			if err := r.perform(session, clientCount, key, request{read: true}); err != nil {
				return err
			}
		}
		return nil
	})
}
