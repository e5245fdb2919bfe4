package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// The model treats a group of keys, each in a partition of its own, as one object. A history of transactions is
// strictly serializable exactly if it is linearizable on that object.
const groupSize = 4

// A value is positive, or `absent` for null.
type groupValues [groupSize]int64

type transactionKind int

const (
	readOnly transactionKind = iota
	blindWrite
	readAndWrite
	conditional
	singleKeyLWT
	singleKeyRead
	ordinaryRead
	ordinaryReadWithIn
)

var transactionKindNames = [...]string{"read-only", "blind", "read-and-write", "conditional", "LWT", "SERIAL read",
	"read at ONE", "IN at ONE"}

const noSource = -1

// An assignment sets a key to `value`, plus the earlier value of the key `source` if there is one.
type assignment struct {
	key    int
	value  int64
	source int
}

type condition struct {
	key      int
	expected int64
}

// A transaction returns the values of `reads`, and makes all its writes if all its conditions hold.
type transaction struct {
	kind       transactionKind
	reads      []int
	conditions []condition
	writes     []assignment
}

type transactionResult struct {
	outcome outcome
	seen    groupValues // Only the keys that the transaction reads are set.
}

// evaluate returns the values after the transaction, and the result that its client must get.
func (t transaction) evaluate(before groupValues) (after groupValues, result transactionResult) {
	for _, key := range t.reads {
		result.seen[key] = before[key]
	}
	for _, each := range t.conditions {
		if before[each.key] != each.expected {
			result.outcome = notApplied
			return before, result
		}
	}
	after = before
	for _, each := range t.writes {
		switch {
		case each.source == noSource:
			after[each.key] = each.value
		case before[each.source] == absent:
			after[each.key] = absent
		default:
			after[each.key] = before[each.source] + each.value
		}
	}
	return after, result
}

func stepTransaction(state, input, output any) []any {
	before, result := state.(groupValues), output.(transactionResult)
	after, expected := input.(transaction).evaluate(before)
	switch {
	case result == expected:
		return []any{after}
	case result.outcome == timedOut || result.outcome == lost:
		return []any{before, after}
	}
	return nil
}

func describeTransaction(input, output any) string {
	t, result := input.(transaction), output.(transactionResult)
	return fmt.Sprintf("%s, reads %v, if %+v, writes %+v: %s, saw %v", transactionKindNames[t.kind], t.reads,
		t.conditions, t.writes, outcomeNames[result.outcome], result.seen)
}

func groupModel() porcupine.Model {
	model := porcupine.NondeterministicModel{
		Init:              func() []any { return []any{groupValues{}} },
		Step:              stepTransaction,
		Equal:             func(a, b any) bool { return a == b },
		DescribeOperation: describeTransaction,
	}
	return model.ToModel()
}
