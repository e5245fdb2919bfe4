package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

// Nodes are numbered from 1, and a number is never used twice. Node 1 is the seed and never leaves.
const nodesMax = 250

type node struct {
	number int
	space  *namespace

	mutex   sync.Mutex
	process *os.Process
	exited  chan struct{}
	killed  bool // The checker ended the process.
	leaving bool // The process ends by itself once its decommission is over.
}

type cluster struct {
	bin, directory, mutant string

	mutex   sync.Mutex
	members []*node
	created int
	crashes []string
}

func (c *cluster) nodes() []*node {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return slices.Clone(c.members)
}

// coordinators returns the nodes that clients may connect to.
func (c *cluster) coordinators() []*node {
	return slices.DeleteFunc(c.nodes(), func(each *node) bool { return c.clockOffset(each.number) == farAhead })
}

// add starts a node on an empty directory.
func (c *cluster) add() (*node, error) {
	c.created++
	space, err := createNamespace(c.created)
	if err != nil {
		return nil, err
	}
	added := &node{number: c.created, space: space}
	if err := c.start(added); err != nil {
		return nil, err
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.members = append(c.members, added)
	return added, nil
}

func (c *cluster) remove(gone *node) {
	c.mutex.Lock()
	c.members = slices.DeleteFunc(c.members, func(each *node) bool { return each == gone })
	c.mutex.Unlock()
	gone.kill()
}

func (c *cluster) start(n *node) error {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	path := filepath.Join(c.directory, fmt.Sprintf("node%d", n.number))
	log, err := os.OpenFile(path+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	clock, err := clockEnvironment(c.clockOffset(n.number))
	if err != nil {
		return err
	}
	program := "tholosd"
	if c.mutant != "" && c.mutant != mixedReads {
		program = "tholosd-mutants"
	}
	command := n.space.command(filepath.Join(c.bin, program), "--data", path, "--listen", n.space.address,
		"--seeds", subnet+".1", "--shards", "2", "--set", "open_network=true", "--set", "balance_after=0")
	command.Env = slices.Concat(os.Environ(), clock, []string{"THOLOS_MUTANT=" + c.mutant})
	command.Stdout, command.Stderr = log, log
	if err := command.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	n.process, n.exited, n.killed = command.Process, exited, false
	go func() {
		defer close(exited)
		err := command.Wait()
		n.mutex.Lock()
		expected := n.killed || (n.leaving && command.ProcessState.Exited() && command.ProcessState.ExitCode() <= 1)
		n.mutex.Unlock()
		if !expected {
			c.mutex.Lock()
			defer c.mutex.Unlock()
			c.crashes = append(c.crashes, fmt.Sprintf("node %d ended by itself (%v)", n.number, err))
		}
	}()
	return nil
}

// signal does nothing if the process has ended.
func (n *node) signal(signal syscall.Signal) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	_ = n.process.Signal(signal)
}

func (n *node) kill() {
	n.mutex.Lock()
	n.killed = true
	_ = n.process.Kill()
	exited := n.exited
	n.mutex.Unlock()
	<-exited
}

func (c *cluster) crashed() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if len(c.crashes) > 0 {
		return fmt.Errorf("%s", c.crashes[0])
	}
	return nil
}

// tool runs the command line tool against a node.
func (c *cluster) tool(through *node, words ...string) (string, error) {
	limited, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	words = append([]string{"--host", through.space.address}, words...)
	output, err := exec.CommandContext(limited, filepath.Join(c.bin, "tholos"), words...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("tholos %v: %w: %s", words, err, output)
	}
	return string(output), nil
}

// retry repeats an action that faults can disturb until it succeeds.
func (c *cluster) retry(what string, action func() error) error {
	deadline := time.Now().Add(3 * time.Minute)
	for {
		err := action()
		if err == nil {
			return nil
		}
		if crash := c.crashed(); crash != nil {
			return crash
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s did not succeed in three minutes: %w", what, err)
		}
		time.Sleep(300 * time.Millisecond)
	}
}

func (c *cluster) execute(statement string) error {
	return c.retry(statement, func() error {
		session, err := connect(c.nodes()[0])
		if err != nil {
			return err
		}
		defer disconnect(session)
		return session.Query(statement).Exec()
	})
}

// awaitQuiet waits until all nodes are up and no ring change is under way.
func (c *cluster) awaitQuiet() error {
	return c.retry("waiting for the ring", func() error {
		nodes := c.nodes()
		if _, err := c.tool(nodes[0], "status", "--wait-up", fmt.Sprint(len(nodes)), "--timeout", "5"); err != nil {
			return err
		}
		_, err := c.tool(nodes[0], "tasks", "--wait")
		return err
	})
}
