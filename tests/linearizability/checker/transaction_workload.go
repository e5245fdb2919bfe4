package main

import (
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// Porcupine's search is exponential in the number of concurrent requests. Each client therefore keeps to one slot,
// and a slot gets a fresh group after a few lost requests, which are concurrent with all later ones.
const (
	groupsAtOnce     = 4
	requestsPerGroup = 300
	lostPerGroup     = 3
)

type group struct {
	number      int
	operations  []porcupine.Operation
	begun, lost int
	latest      groupValues // Conditions expect what one of the clients saw last.
}

// A transactionRecorder hands out transactions and keeps the history of each group.
type transactionRecorder struct {
	start time.Time

	mutex      sync.Mutex
	groups     []*group
	current    [groupsAtOnce]*group
	outcomes   [len(transactionKindNames)][len(outcomeNames)]int
	unexpected error
}

func someKeys(least int) []int { return rand.Perm(groupSize)[:least+rand.IntN(groupSize-least+1)] }

// Values and their sums practically never repeat within a group, so a read identifies the write that it saw.
func freshValue() int64 { return 1 + rand.Int64N(1e9) }

func someWrites(keys, sources []int) (writes []assignment) {
	for _, key := range keys {
		next := assignment{key, freshValue(), noSource}
		if rand.IntN(16) == 0 {
			next.value = absent
		} else if len(sources) > 0 && rand.IntN(2) == 0 {
			next.source = pick(sources)
		}
		writes = append(writes, next)
	}
	return writes
}

// randomTransaction picks the keys to read and to write independently, so that write skew can show.
func randomTransaction(g *group) transaction {
	kinds := []transactionKind{readOnly, blindWrite, readAndWrite, readAndWrite, conditional, conditional, singleKeyLWT,
		singleKeyRead}
	if g.layout() == fullTable {
		kinds = append(kinds, ordinaryRead, ordinaryRead, ordinaryRead, ordinaryReadWithIn, ordinaryReadWithIn, ordinaryReadWithIn)
	}
	t := transaction{kind: pick(kinds)}
	switch t.kind {
	case readOnly, ordinaryReadWithIn:
		t.reads = someKeys(2)
	case blindWrite:
		t.writes = someWrites(someKeys(2), nil)
	case readAndWrite, conditional:
		t.reads = someKeys(1)
		t.writes = someWrites(someKeys(1), t.reads)
	case singleKeyLWT:
		t.reads = []int{rand.IntN(groupSize)}
		t.writes = []assignment{{t.reads[0], freshValue(), noSource}}
	case singleKeyRead, ordinaryRead:
		t.reads = []int{rand.IntN(groupSize)}
	}
	if t.kind == conditional || t.kind == singleKeyLWT {
		for _, key := range t.reads[:min(len(t.reads), 1+rand.IntN(2))] {
			t.conditions = append(t.conditions, condition{key, g.latest[key]})
		}
	}
	return t
}

func (r *transactionRecorder) next(client int) (*group, transaction) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	slot := client % groupsAtOnce
	g := r.current[slot]
	if g == nil || g.begun >= requestsPerGroup || g.lost >= lostPerGroup {
		g = &group{number: len(r.groups)}
		r.current[slot], r.groups = g, append(r.groups, g)
	}
	g.begun++
	return g, randomTransaction(g)
}

func (r *transactionRecorder) performNext(session *gocql.Session, client int) error {
	g, t := r.next(client)
	return r.perform(session, client, g, t)
}

// perform sends one transaction and records it. Its error is that of the driver.
func (r *transactionRecorder) perform(session *gocql.Session, client int, g *group, t transaction) error {
	operation := porcupine.Operation{ClientId: client, Input: t, Call: int64(time.Since(r.start))}
	result, err := t.send(session, g, commitLevel(client))
	operation.Return = int64(time.Since(r.start))
	var unexpected error
	if err != nil {
		result = transactionResult{}
		if result.outcome, unexpected = outcomeOf(err); len(t.writes) == 0 {
			result.outcome = refused
		}
	}
	operation.Output = result

	r.mutex.Lock()
	defer r.mutex.Unlock()
	if unexpected != nil && r.unexpected == nil {
		r.unexpected = fmt.Errorf("no fault explains the error of %s: %w", describeTransaction(t, result), unexpected)
	}
	r.outcomes[t.kind][result.outcome]++
	switch result.outcome {
	case refused:
		// The transaction stays out of the history, so that a read of its values cannot be explained.
		return err
	case lost:
		operation.Return = math.MaxInt64
		g.lost++
	case applied, notApplied:
		for _, key := range t.reads {
			g.latest[key] = result.seen[key]
		}
		g.latest, _ = t.evaluate(g.latest)
	}
	g.operations = append(g.operations, operation)
	return err
}
