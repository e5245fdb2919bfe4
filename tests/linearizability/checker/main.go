// The checker runs a cluster of tholosd processes under faults, wrong clocks and ring changes, records the histories
// of conditional writes and SERIAL reads, and has Porcupine decide whether they are linearizable. It needs
// namespaces of its own, which tests/linearizability/run creates.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	checkTimeMax = time.Minute
	// A run with fewer applied writes, or fewer reads, than this in a second has shown too little.
	perSecondMin = 2
	// A run of this length has had the time for every kind of fault.
	allFaultsWithin = 30 * time.Second
)

func setUp(c *cluster) error {
	if err := createBridge(); err != nil {
		return err
	}
	for range 3 {
		if _, err := c.add(); err != nil {
			return err
		}
	}
	if err := c.awaitQuiet(); err != nil {
		return err
	}
	if err := c.execute("CREATE KEYSPACE IF NOT EXISTS linear WITH " + replication(3)); err != nil {
		return err
	}
	return c.execute(createTable)
}

// record runs the clients, the faults and the ring changes side by side.
func record(c *cluster, length time.Duration) (*recorder, error) {
	running, stop := context.WithTimeout(context.Background(), length)
	defer stop()
	r := newRecorder(length)
	struck, changed := map[string]int{}, map[string]int{}
	var faultError, ringError error
	var all sync.WaitGroup
	spawn := func(work func()) {
		all.Add(1)
		go func() {
			defer all.Done()
			work()
		}()
	}
	spawn(func() { faultError = injectFaults(running, c, struck) })
	spawn(func() { ringError = changeRing(running, c, changed) })
	spawn(func() { r.supplyLargePartitions(running, c) })
	for client := range clientCount {
		spawn(func() { r.runClient(running, c, client) })
	}
	all.Wait()
	if err := errors.Join(faultError, ringError); err != nil {
		return nil, err
	}
	if err := r.readEverything(c); err != nil {
		return nil, err
	}
	fmt.Printf("faults: %v; ring changes: %v\n%d partitions, %d reads", struck, changed, len(r.partitions), r.reads)
	for outcome, name := range outcomeNames {
		fmt.Printf(", %d %s", r.outcomes[outcome], name)
	}
	fmt.Printf("\n%d reads of large partitions, %d applied batches\n", r.largeReads, r.batches)
	if c.mutant != "" {
		return r, nil
	}
	if len(changed) == 0 || (length >= allFaultsWithin && (len(struck) < len(faults) || min(r.largeReads, r.batches) == 0)) ||
		min(r.reads, r.outcomes[applied]) < perSecondMin*int(length.Seconds()) {
		return nil, errors.New("the run had too few faults, ring changes or answered requests to show anything")
	}
	return r, errors.Join(r.unexpected, c.crashed())
}

// check returns the first partition whose history is not linearizable, and draws that history in `directory`.
func check(r *recorder, directory string) (violation string, err error) {
	model := partitionModel()
	end := int64(time.Since(r.start))
	for _, partition := range r.partitions {
		key := partition.key
		for i := range partition.operations {
			if partition.operations[i].Return == math.MaxInt64 {
				partition.operations[i].Return = end
			}
		}
		result, details := porcupine.CheckOperationsVerbose(model, partition.operations, checkTimeMax)
		switch result {
		case porcupine.Illegal:
			drawing := filepath.Join(directory, fmt.Sprintf("partition%d.html", key))
			return fmt.Sprintf("the history of partition %d is not linearizable", key), porcupine.VisualizePath(model, details, drawing)
		case porcupine.Unknown:
			err = fmt.Errorf("Porcupine did not decide partition %d in %v", key, checkTimeMax)
		}
	}
	return "", err
}

func test(c *cluster, length time.Duration) (string, error) {
	defer func() {
		for _, each := range c.nodes() {
			each.kill()
		}
	}()
	if err := setUp(c); err != nil {
		return "", err
	}
	r, err := record(c, length)
	if err != nil {
		return "", err
	}
	violation, err := check(r, c.directory)
	switch {
	case err != nil:
		return "", err
	case c.mutant == "" && violation == "":
		return "every history of tholosd is linearizable", nil
	case c.mutant == "":
		return "", errors.New(violation)
	case violation == "":
		return "", fmt.Errorf("the seeded bug %s was not caught", c.mutant)
	}
	return fmt.Sprintf("the seeded bug %s was caught: %s", c.mutant, violation), nil
}

func main() {
	c := &cluster{}
	flag.StringVar(&c.bin, "bin", "build/bin", "the directory of tholosd, tholosd-mutants and tholos")
	flag.StringVar(&c.mutant, "mutant", "", "a seeded bug of tholosd-mutants, which the run must catch")
	seconds := flag.Int("seconds", 300, "the length of the run")
	flag.Parse()
	var err error
	if c.directory, err = os.MkdirTemp("", "tholos-linearizability-"); err != nil {
		fmt.Println("not ok:", err)
		os.Exit(1)
	}
	verdict, err := test(c, time.Duration(*seconds)*time.Second)
	if err != nil {
		fmt.Printf("not ok: %v\nThe logs, the data and a drawing of any violation are in %s\n", err, c.directory)
		os.Exit(1)
	}
	_ = os.RemoveAll(c.directory)
	fmt.Println("ok:", verdict)
}
