// The checker runs a cluster of tholosd processes under faults, wrong clocks and ring changes, records the histories
// of conditional writes, SERIAL reads and transactions, and has Porcupine decide whether they are linearizable. It
// needs namespaces of its own, which tests/linearizability/run creates.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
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

var errTooLittle = errors.New("the run had too few faults, ring changes or answered requests to show anything")

// A workload runs on a cluster that has no nodes yet, and describes the first violation that Porcupine finds.
type workload func(c *cluster, length time.Duration) (violation string, err error)

var workloads = map[string]workload{"lwt": testLWT, "transactions": testTransactions}

func setUp(c *cluster, schema ...string) error {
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
	for _, statement := range schema {
		if err := c.execute(statement); err != nil {
			return err
		}
	}
	return nil
}

// record runs the clients, the faults and the ring changes side by side.
func record(c *cluster, length time.Duration) (*recorder, error) {
	r, n := newRecorder(length), newNemesis(c, faults)
	err := runClients(c, length, r.performNext, func(running context.Context) error {
		var supplier workers
		defer supplier.Wait()
		supplier.spawn(func() { r.supplyLargePartitions(running, c) })
		return n.run(running)
	})
	if err != nil {
		return nil, err
	}
	if err := r.readEverything(c); err != nil {
		return nil, err
	}
	fmt.Printf("%v\n%d partitions, %d reads", n, len(r.partitions), r.reads)
	for outcome, name := range outcomeNames {
		fmt.Printf(", %d %s", r.outcomes[outcome], name)
	}
	fmt.Printf("\n%d reads of large partitions, %d applied batches\n", r.largeReads, r.batches)
	if c.mutant != "" {
		return r, nil
	}
	if !n.didEnough(length) || (length >= allFaultsWithin && min(r.largeReads, r.batches) == 0) ||
		min(r.reads, r.outcomes[applied]) < perSecondMin*int(length.Seconds()) {
		return nil, errTooLittle
	}
	return r, errors.Join(r.unexpected, c.crashed())
}

func testLWT(c *cluster, length time.Duration) (violation string, err error) {
	if err := setUp(c, createTable); err != nil {
		return "", err
	}
	r, err := record(c, length)
	if err != nil {
		return "", err
	}
	var histories []namedHistory
	for _, partition := range r.partitions {
		histories = append(histories, namedHistory{"partition", partition.key, partition.operations})
	}
	return check(partitionModel(), histories, r.start, c.directory)
}

type namedHistory struct {
	noun       string
	number     int
	operations []porcupine.Operation
}

// check describes the first history that is not linearizable, and draws it in `directory`. Without a violation,
// a history that Porcupine cannot decide is an error.
func check(model porcupine.Model, histories []namedHistory, start time.Time, directory string) (violation string, err error) {
	end := int64(time.Since(start))
	for _, h := range histories {
		for i := range h.operations {
			if h.operations[i].Return == math.MaxInt64 {
				h.operations[i].Return = end
			}
		}
		result, details := porcupine.CheckOperationsVerbose(model, h.operations, checkTimeMax)
		switch result {
		case porcupine.Illegal:
			drawing := filepath.Join(directory, fmt.Sprintf("%s%d.html", h.noun, h.number))
			return fmt.Sprintf("the history of %s %d is not linearizable", h.noun, h.number), porcupine.VisualizePath(model, details, drawing)
		case porcupine.Unknown:
			//lint:ignore ST1005 Porcupine is a name.
			err = fmt.Errorf("Porcupine did not decide %s %d in %v", h.noun, h.number, checkTimeMax)
		}
	}
	return "", err
}

func test(c *cluster, run workload, length time.Duration) (string, error) {
	defer func() {
		for _, each := range c.nodes() {
			each.kill()
		}
	}()
	violation, err := run(c, length)
	switch {
	case c.mutant == "" && violation != "":
		return "", errors.Join(errors.New(violation), err)
	case err != nil:
		return "", err
	case c.mutant == "":
		return "every history of tholosd is linearizable", nil
	case violation == "":
		return "", fmt.Errorf("the seeded bug %s was not caught", c.mutant)
	}
	return fmt.Sprintf("the seeded bug %s was caught: %s", c.mutant, violation), nil
}

func main() {
	c := &cluster{}
	flag.StringVar(&c.bin, "bin", "build/bin", "the directory of tholosd, tholosd-mutants and tholos")
	flag.StringVar(&c.mutant, "mutant", "", "a seeded bug of tholosd-mutants, or mixed_reads, which the run must catch")
	seconds := flag.Int("seconds", 300, "the length of the run")
	name := flag.String("workload", "lwt", "lwt or transactions")
	flag.Parse()
	if workloads[*name] == nil {
		flag.Usage()
		os.Exit(2)
	}
	var err error
	if c.directory, err = os.MkdirTemp("", "tholos-linearizability-"); err != nil {
		fmt.Println("not ok:", err)
		os.Exit(1)
	}
	verdict, err := test(c, workloads[*name], time.Duration(*seconds)*time.Second)
	if err != nil {
		fmt.Printf("not ok: %v\nThe logs, the data and a drawing of any violation are in %s\n", err, c.directory)
		os.Exit(1)
	}
	_ = os.RemoveAll(c.directory)
	fmt.Println("ok:", verdict)
}
