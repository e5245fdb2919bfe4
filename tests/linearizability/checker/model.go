package main

import (
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// A partition has two rows, so that a read can show a state that never existed.
const rowCount = 2

type rows [rowCount]row

// Every write has a positive value of its own. It sets the row's value, and appends it to the row's list.
type row struct {
	value int64
	list  list
}

const (
	// The row does not exist.
	absent = 0
	// As an expected value, this stands for IF EXISTS.
	anyValue = -1
)

// A list is kept as text, so that states are immutable and compare with ==.
type list string

func (l list) with(element int64) list { return list(fmt.Sprintf("%s/%d", l, element)) }

type aggregates struct{ count, sum, max int64 }

func (r rows) aggregates() (totals aggregates) {
	for _, each := range r {
		if each.value != absent {
			totals = aggregates{totals.count + 1, totals.sum + each.value, max(totals.max, each.value)}
		}
	}
	return totals
}

// A change replaces the value of one row if it is `expected`.
type change struct {
	row            int
	expected, next int64
}

// apply returns the rows after all changes, and whether all their conditions hold.
func (r rows) apply(changes []change) (after rows, holds bool) {
	after = r
	for _, each := range changes {
		found := r[each.row]
		if found.value != each.expected && (each.expected != anyValue || found.value == absent) {
			return r, false
		}
		after[each.row] = row{}
		if each.next != absent {
			after[each.row] = row{each.next, found.list.with(each.next)}
		}
	}
	return after, true
}

type kind int

const (
	write kind = iota
	plainRead
	filteredRead
	aggregateRead
)

// A request reads both rows or makes changes. The model ignores the commit level and the TTL, which outlasts the
// run: neither may affect what a condition or a SERIAL read sees.
type request struct {
	kind       kind
	changes    []change // Two changes are a conditional batch.
	commit     gocql.Consistency
	ttlSeconds int
}

type outcome int

const (
	applied outcome = iota
	notApplied
	// The write may have taken effect before its response, and cannot take effect after it. This is
	// what a node promises with a timeout of the type CAS.
	timedOut
	// No response came. The write may take effect at any later time.
	lost
	// UNAVAILABLE or OVERLOADED, or a read that failed. The request had no effect.
	refused
)

var outcomeNames = [...]string{"applied", "not applied", "timed out", "lost", "refused"}

// A read returns both rows or their aggregates. A write that was not applied returns the values of its rows.
type response struct {
	outcome outcome
	seen    rows
	totals  aggregates
}

func step(state, input, output any) []any {
	before, asked, answer := state.(rows), input.(request), output.(response)
	after, holds := before.apply(asked.changes)
	switch {
	case asked.kind == aggregateRead:
		if answer.totals == before.aggregates() {
			return []any{before}
		}
	case asked.kind != write:
		if answer.seen == before {
			return []any{before}
		}
	case answer.outcome == applied:
		if holds {
			return []any{after}
		}
	case answer.outcome == notApplied:
		misreported := func(c change) bool { return answer.seen[c.row].value != before[c.row].value }
		if !holds && !slices.ContainsFunc(asked.changes, misreported) {
			return []any{before}
		}
	case holds:
		return []any{before, after}
	default:
		return []any{before}
	}
	return nil
}

func describe(input, output any) string {
	asked, answer := input.(request), output.(response)
	switch asked.kind {
	case plainRead:
		return fmt.Sprintf("read: %v", answer.seen)
	case filteredRead:
		return fmt.Sprintf("filtered read: %v", answer.seen)
	case aggregateRead:
		return fmt.Sprintf("aggregates: %+v", answer.totals)
	}
	text := fmt.Sprintf("%+v at %v, TTL %d: %s", asked.changes, asked.commit, asked.ttlSeconds, outcomeNames[answer.outcome])
	if answer.outcome == notApplied {
		for _, each := range asked.changes {
			text += fmt.Sprintf(", row %d is %d", each.row, answer.seen[each.row].value)
		}
	}
	return text
}

func partitionModel() porcupine.Model {
	model := porcupine.NondeterministicModel{
		Init:              func() []any { return []any{rows{}} },
		Step:              step,
		Equal:             func(a, b any) bool { return a == b },
		DescribeOperation: describe,
	}
	return model.ToModel()
}
