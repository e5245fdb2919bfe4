package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// A partition has two rows, so that a read can show a state that never existed. Every write has a
// value of its own, and `absent` stands for a row that does not exist.
type rows [2]int64

const absent = 0

// A request reads both rows, or replaces the value of one row if it is `expected`.
type request struct {
	read           bool
	row            int
	expected, next int64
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

// A read returns both rows. A write that was not applied returns the value of its row.
type response struct {
	outcome outcome
	seen    rows
}

func step(state, input, output any) []any {
	before, asked, answer := state.(rows), input.(request), output.(response)
	after := before
	after[asked.row] = asked.next
	holds := before[asked.row] == asked.expected
	switch {
	case asked.read:
		if answer.seen == before {
			return []any{before}
		}
	case answer.outcome == applied:
		if holds {
			return []any{after}
		}
	case answer.outcome == notApplied:
		if !holds && answer.seen[asked.row] == before[asked.row] {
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
	if asked.read {
		return fmt.Sprintf("read: %v", answer.seen)
	}
	text := fmt.Sprintf("row %d from %d to %d: %s", asked.row, asked.expected, asked.next, outcomeNames[answer.outcome])
	if answer.outcome == notApplied {
		text += fmt.Sprintf(", is %d", answer.seen[asked.row])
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
