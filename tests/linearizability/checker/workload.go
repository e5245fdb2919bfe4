package main

import (
	"context"
	"math/rand/v2"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

const (
	// The clients compete for this many partitions at a time. The first is large whenever a large one is ready.
	partitionsAtOnce = 3
	// A partition is then left for a new one, which keeps each history small enough to be checked.
	requestsPerPartition = 120
	// Two consecutive requests in this many append to one row with IF EXISTS, so that both can apply in one Paxos
	// round. They stop at a partition's first unknown outcome, because n unknown appends leave up to n! orders.
	appendPairEvery = 40
)

// Each client keeps one commit level. Otherwise all clients would soon wait at ALL for a frozen replica.
func commitLevel(client int) gocql.Consistency {
	return [...]gocql.Consistency{gocql.All, gocql.One, gocql.One, gocql.Quorum, gocql.Quorum, gocql.Quorum}[client%6]
}

// supplyLargePartitions fills partitions ahead of their use until `running` ends. Their keys are negative.
func (r *recorder) supplyLargePartitions(running context.Context, c *cluster) {
	for key := -1; running.Err() == nil; {
		session, err := connect(pick(c.coordinators()))
		if err == nil {
			err = fill(session, key)
			disconnect(session)
		}
		// Faults explain a failure here, and a run without reads of large partitions fails.
		if err != nil {
			pause(running, 100*time.Millisecond, 300*time.Millisecond)
			continue
		}
		select {
		case r.largeKeys <- key:
			key--
		case <-running.Done():
		}
	}
}

// open requires the mutex once the clients run.
func (r *recorder) open(slot int) {
	partition := &history{key: len(r.partitions)}
	if slot == 0 && len(r.largeKeys) > 0 {
		partition.key, partition.large = <-r.largeKeys, true
	}
	r.current[slot] = partition
	r.partitions = append(r.partitions, partition)
}

func (r *recorder) next(client int) (*history, request) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	slot := rand.IntN(partitionsAtOnce)
	partition := r.current[slot]
	if partition.begun++; partition.begun == requestsPerPartition {
		r.open(slot)
	}
	asked := request{kind: write, commit: commitLevel(client), ttlSeconds: pick([]int{0, r.ttlSeconds})}
	switch {
	case partition.begun%appendPairEvery >= appendPairEvery-2 && !partition.uncertain:
		r.values++
		asked.changes = []change{{row: 0, expected: anyValue, next: r.values}}
	case rand.IntN(5) < 2:
		asked = nextRead(partition)
	case rand.IntN(3) == 0:
		asked.changes = []change{r.nextChange(partition, 0), r.nextChange(partition, 1)}
	default:
		asked.changes = []change{r.nextChange(partition, rand.IntN(rowCount))}
	}
	return partition, asked
}

func nextRead(partition *history) request {
	if partition.large || rand.IntN(4) == 0 {
		return request{kind: pick([]kind{filteredRead, aggregateRead})}
	}
	return request{kind: plainRead}
}

// nextChange requires the mutex.
func (r *recorder) nextChange(partition *history, row int) change {
	r.values++
	next := change{row: row, expected: partition.latest[row], next: r.values}
	if next.expected != absent && rand.IntN(8) == 0 {
		next.next = absent
	}
	return next
}

// learn updates what the next requests depend on.
func (h *history) learn(asked request, answer response) {
	h.uncertain = h.uncertain || answer.outcome == timedOut || answer.outcome == lost
	if answer.outcome == applied && (asked.kind == plainRead || asked.kind == filteredRead) {
		for i, seen := range answer.seen {
			h.latest[i] = seen.value
		}
	}
	for _, each := range asked.changes {
		if answer.outcome == applied {
			h.latest[each.row] = each.next
		} else if answer.outcome == notApplied {
			h.latest[each.row] = answer.seen[each.row].value
		}
	}
}
