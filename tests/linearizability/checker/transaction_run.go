package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// A run under short freezes checks its histories this often, and ends at the first violation.
const freezeRound = 10 * time.Second

var transactionFaults = slices.Concat(faults, []fault{{"short freezes", startShortFreezes}})

// freezeInTurn freezes one coordinator after another for longer than a lock's lease of 300 ms. The other nodes then
// complete or abort its transactions, which it resumes before their deadline.
func freezeInTurn(running context.Context, c *cluster) {
	for running.Err() == nil {
		victim := pick(c.coordinators())
		victim.signal(syscall.SIGSTOP)
		pause(running, 350*time.Millisecond, 700*time.Millisecond)
		victim.signal(syscall.SIGCONT)
		pause(running, 100*time.Millisecond, 300*time.Millisecond)
	}
}

func startShortFreezes(c *cluster, _ *node) (func() error, error) {
	running, stop := context.WithCancel(context.Background())
	var freezer workers
	freezer.spawn(func() { freezeInTurn(running, c) })
	return func() error {
		stop()
		freezer.Wait()
		return nil
	}, nil
}

// record runs the clients on fresh groups beside `nemesis`, and ends each history with a read of all keys.
func (r *transactionRecorder) record(c *cluster, length time.Duration, nemesis func(context.Context) error) ([]namedHistory, error) {
	first := len(r.groups)
	clear(r.current[:])
	if err := runClients(c, length, r.performNext, nemesis); err != nil {
		return nil, err
	}
	var histories []namedHistory
	err := finalReads(c, r.groups[first:], func(session *gocql.Session, g *group) error {
		return r.perform(session, clientCount, g, transaction{kind: readOnly, reads: rand.Perm(groupSize)})
	})
	for _, g := range r.groups[first:] {
		histories = append(histories, namedHistory{"group", g.number, g.operations})
	}
	return histories, err
}

// report prints the outcomes, and returns how often the least successful kind of request was applied. Ordinary reads
// count twice, because only a third of the groups get them.
func (r *transactionRecorder) report() (appliedMin int) {
	fmt.Printf("%d groups of %d keys\n", len(r.groups), groupSize)
	appliedMin = r.outcomes[0][applied]
	for kind, counts := range r.outcomes {
		fmt.Printf("%-15s", transactionKindNames[kind])
		for outcome, name := range outcomeNames {
			fmt.Printf(" %6d %s", counts[outcome], name)
		}
		fmt.Println()
		if k := transactionKind(kind); k == ordinaryRead || k == ordinaryReadWithIn {
			counts[applied] *= 2
		}
		appliedMin = min(appliedMin, counts[applied])
	}
	return appliedMin
}

func testTransactions(c *cluster, length time.Duration) (violation string, err error) {
	if err := setUp(c, transactionSchema(c.mutant)...); err != nil {
		return "", err
	}
	r := &transactionRecorder{start: time.Now()}
	if c.mutant != "" {
		return r.checkUnderFreezes(c, length)
	}
	n := newNemesis(c, transactionFaults)
	histories, err := r.record(c, length, n.run)
	if err != nil {
		return "", errors.Join(err, r.unexpected)
	}
	fmt.Println(n)
	var tooLittle error
	// Each kind of request must be applied every two seconds on average.
	if r.report() < int(length.Seconds())/2 || !n.didEnough(length) {
		tooLittle = errTooLittle
	}
	violation, err = check(groupModel(), histories, r.start, c.directory)
	if violation == "" && err == nil {
		// tholosd must pass what the seeded bugs fail.
		fmt.Printf("the totals after a further %v of short freezes:\n", length/5)
		violation, err = r.checkUnderFreezes(c, length/5)
	}
	return violation, errors.Join(err, tooLittle, r.unexpected, c.crashed())
}

// checkUnderFreezes uses short freezes alone, because the seeded bugs only show when a lease ends.
func (r *transactionRecorder) checkUnderFreezes(c *cluster, length time.Duration) (violation string, err error) {
	defer r.report()
	for left := length; left > 0 && violation == "" && err == nil; left -= freezeRound {
		var histories []namedHistory
		histories, err = r.record(c, min(left, freezeRound), func(running context.Context) error {
			freezeInTurn(running, c)
			return nil
		})
		if err == nil {
			violation, err = check(groupModel(), histories, r.start, c.directory)
		}
	}
	return violation, err
}
