package main

import (
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// A node that is this far ahead sees every TTL and all Paxos state as expired. It refuses to coordinate only after
// it has compared clocks with a majority, so clients must not connect to it.
const farAhead = 48 * time.Hour

// clockOffset returns the error of a node's clock. The members are node 1 and at most three nodes with consecutive
// numbers, so at most one is far ahead. The others stay well within clock_skew_max of each other.
//
// A run with a seeded bug is short and needs the contention of all coordinators, so its clocks are right.
func (c *cluster) clockOffset(number int) time.Duration {
	if number == 1 || c.mutant != "" {
		return 0
	}
	return [...]time.Duration{farAhead, time.Second, -2 * time.Second}[number%3]
}

// clockEnvironment returns the variables that shift the wall clock of a process. The faketime command itself would
// start the node as its child, where signals would miss it.
func clockEnvironment(offset time.Duration) ([]string, error) {
	if offset == 0 {
		return nil, nil
	}
	library, err := exec.Command("faketime", "-m", "-f", "+0", "printenv", "LD_PRELOAD").Output()
	if err != nil {
		return nil, fmt.Errorf("the test needs faketime: %w", err)
	}
	return []string{
		"LD_PRELOAD=" + strings.TrimSpace(string(library)),
		fmt.Sprintf("FAKETIME=%+d", int(offset.Seconds())),
		"FAKETIME_DONT_FAKE_MONOTONIC=1",
		"FAKETIME_FORCE_MONOTONIC_FIX=0",
	}, nil
}
