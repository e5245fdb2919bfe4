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

const clientCount = 18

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

// disconnect does not wait, because gocql's Close can block for ever if the control connection is reconnecting.
func disconnect(session *gocql.Session) { go session.Close() }

type history struct {
	key        int
	large      bool // The partition has filler rows.
	operations []porcupine.Operation
	uncertain  bool // A write has had an unknown outcome.
	begun      int
	latest     [rowCount]int64 // The clients expect what one of them saw last.
}

// A recorder hands out requests and keeps the history of each partition.
type recorder struct {
	start      time.Time
	ttlSeconds int      // A value with this TTL outlasts the run by an hour.
	largeKeys  chan int // These partitions are filled and not yet in use.

	mutex      sync.Mutex
	partitions []*history
	current    [partitionsAtOnce]*history
	values     int64
	outcomes   [len(outcomeNames)]int
	reads      int
	largeReads int
	batches    int // Only applied batches count.
	unexpected error
}

func newRecorder(length time.Duration) *recorder {
	r := &recorder{start: time.Now(), ttlSeconds: int((length + time.Hour).Seconds()), largeKeys: make(chan int, 2)}
	for slot := range r.current {
		r.open(slot)
	}
	return r
}

// outcomeOf tells what an error promises. An error that no fault explains is returned.
func outcomeOf(err error) (outcome, error) {
	if errors.Is(err, errWrongRow) {
		return lost, err
	}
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
func (r *recorder) perform(session *gocql.Session, client int, partition *history, asked request) error {
	operation := porcupine.Operation{ClientId: client, Input: asked, Call: int64(time.Since(r.start))}
	var unexpected error
	answer, err := send(session, partition.key, asked)
	operation.Return = int64(time.Since(r.start))
	if err != nil {
		answer = response{}
		if answer.outcome, unexpected = outcomeOf(err); asked.kind != write {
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
	// A refused write stays out of the history, so that a read of its value cannot be explained.
	if answer.outcome != refused {
		partition.operations = append(partition.operations, operation)
	}
	partition.learn(asked, answer)
	r.count(partition, asked, answer.outcome)
	return err
}

// count requires the mutex.
func (r *recorder) count(partition *history, asked request, result outcome) {
	if asked.kind != write && result != refused {
		r.reads++
		if partition.large {
			r.largeReads++
		}
		return
	}
	r.outcomes[result]++
	if result == applied && len(asked.changes) > 1 {
		r.batches++
	}
}

func (r *recorder) performNext(session *gocql.Session, client int) error {
	partition, asked := r.next(client)
	return r.perform(session, client, partition, asked)
}

type workers struct{ sync.WaitGroup }

func (w *workers) spawn(work func()) {
	w.Go(func() {
		work()
	})
}

// A clientStep sends and records a client's next request, and returns the error of the driver.
type clientStep func(session *gocql.Session, client int) error

// runClients runs all clients beside `nemesis`, whose error it returns.
func runClients(c *cluster, length time.Duration, step clientStep, nemesis func(context.Context) error) error {
	running, stop := context.WithTimeout(context.Background(), length)
	defer stop()
	var clients workers
	defer clients.Wait()
	for client := range clientCount {
		clients.spawn(func() { runClient(running, c, client, step) })
	}
	return nemesis(running)
}

// runClient stays with one node until its connection fails or a few seconds have passed.
func runClient(running context.Context, c *cluster, client int, step clientStep) {
	for running.Err() == nil {
		session, err := connect(pick(c.coordinators()))
		if err != nil {
			pause(running, 50*time.Millisecond, 200*time.Millisecond)
			continue
		}
		for until := time.Now().Add(3*time.Second + rand.N(5*time.Second)); running.Err() == nil && time.Now().Before(until); {
			err := step(session, client)
			var fromNode gocql.RequestError
			if err != nil && !errors.As(err, &fromNode) {
				break
			}
			if err != nil {
				pause(running, 100*time.Millisecond, 300*time.Millisecond)
			}
			pause(running, 0, 30*time.Millisecond)
		}
		disconnect(session)
	}
}

// readEverything ends each history with a read, which shows a write that was lost or that came late.
func (r *recorder) readEverything(c *cluster) error {
	return finalReads(c, r.partitions, func(session *gocql.Session, partition *history) error {
		return r.perform(session, clientCount, partition, request{kind: filteredRead})
	})
}

// finalReads repeats `read` for each history until it succeeds.
func finalReads[T any](c *cluster, histories []T, read func(*gocql.Session, T) error) error {
	done := 0
	return c.retry("the final reads", func() error {
		session, err := connect(pick(c.coordinators()))
		if err != nil {
			return err
		}
		defer disconnect(session)
		for ; done < len(histories); done++ {
			if err := read(session, histories[done]); err != nil {
				return err
			}
		}
		return nil
	})
}
