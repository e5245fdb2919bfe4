package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"
)

// A fault strikes the victim and returns the function that ends it.
type fault struct {
	name   string
	strike func(c *cluster, victim *node) (heal func() error, err error)
}

var faults = []fault{
	{"SIGSTOP", freeze},
	{"kill -9", crash},
	{"isolation", isolate},
	{"cut link", cutLink},
}

func freeze(_ *cluster, victim *node) (func() error, error) {
	victim.signal(syscall.SIGSTOP)
	return func() error {
		victim.signal(syscall.SIGCONT)
		return nil
	}, nil
}

func crash(c *cluster, victim *node) (func() error, error) {
	victim.kill()
	return func() error {
		if !slices.Contains(c.nodes(), victim) {
			return nil
		}
		return c.start(victim)
	}, nil
}

func partition(victim *node, others []*node) (func() error, error) {
	var addresses []string
	var err error
	for _, other := range others {
		addresses = append(addresses, other.space.address)
		err = errors.Join(err, other.space.dropFrom(victim.space.address))
	}
	return func() error {
		err := victim.space.dropFrom()
		for _, other := range others {
			err = errors.Join(err, other.space.dropFrom())
		}
		return err
	}, errors.Join(err, victim.space.dropFrom(addresses...))
}

func peersOf(c *cluster, victim *node) []*node {
	return slices.DeleteFunc(c.nodes(), func(each *node) bool { return each == victim })
}

func isolate(c *cluster, victim *node) (func() error, error) {
	return partition(victim, peersOf(c, victim))
}

// With one link cut, two overlapping majorities remain.
func cutLink(c *cluster, victim *node) (func() error, error) {
	return partition(victim, []*node{pick(peersOf(c, victim))})
}

func pick[T any](among []T) T { return among[rand.IntN(len(among))] }

func pause(running context.Context, least, most time.Duration) {
	select {
	case <-running.Done():
	case <-time.After(least + rand.N(most-least)):
	}
}

// injectFaults strikes with each kind of fault in turn until `running` ends, and leaves the cluster healed.
// A third of the faults coincide with the freeze of a second node, which takes the quorum away.
func injectFaults(running context.Context, c *cluster, kinds []fault, counts map[string]int) error {
	for turn := 0; ; turn++ {
		pause(running, 500*time.Millisecond, 2*time.Second)
		if running.Err() != nil {
			return nil
		}
		kind, victim := kinds[turn%len(kinds)], pick(c.nodes())
		heal, err := kind.strike(c, victim)
		if err != nil {
			return err
		}
		counts[kind.name]++
		if rand.IntN(3) == 0 {
			thaw, _ := freeze(c, pick(peersOf(c, victim)))
			pause(running, 200*time.Millisecond, 1500*time.Millisecond)
			_ = thaw()
		}
		// Now and then a fault outlasts the ten seconds that a node gives a request. Each kind does so in turn.
		if turn%(len(kinds)+1) == len(kinds) {
			pause(running, 11*time.Second, 13*time.Second)
		} else {
			pause(running, 500*time.Millisecond, 3*time.Second)
		}
		if err := heal(); err != nil {
			return err
		}
	}
}

func bootstrap(c *cluster) error {
	_, err := c.add()
	return err
}

func replication(factor int) string {
	return fmt.Sprintf("replication = {'class': 'SimpleStrategy', 'replication_factor': %d}", factor)
}

func alterTo(factor int) func(*cluster) error {
	return func(c *cluster) error { return c.execute("ALTER KEYSPACE linear WITH " + replication(factor)) }
}

// A command that a fault interrupted may have taken effect, so the peers of node 1 tell when it is over.
func decommission(c *cluster) error {
	seed, leaving := c.nodes()[0], c.nodes()[1]
	leaving.mutex.Lock()
	leaving.leaving = true
	leaving.mutex.Unlock()
	err := c.retry("decommission", func() error {
		_, refused := c.tool(seed, "decommission", leaving.space.address)
		session, err := connect(seed)
		if err != nil {
			return err
		}
		defer disconnect(session)
		peers, err := session.Query("SELECT peer FROM system.peers").Iter().SliceMap()
		if err != nil {
			return err
		}
		for _, peer := range peers {
			if fmt.Sprint(peer["peer"]) == leaving.space.address {
				return errors.Join(errors.New("the node is still a member"), refused)
			}
		}
		return nil
	})
	c.remove(leaving)
	return err
}

var ringChanges = []struct {
	name  string
	begin func(*cluster) error
}{
	{"bootstrap", bootstrap},
	{"replication change", alterTo(2)},
	{"replication change", alterTo(3)},
	{"decommission", decommission},
}

// changeRing makes one change after another until `running` ends, and sees the last one through.
func changeRing(running context.Context, c *cluster, counts map[string]int) error {
	for turn := 0; c.created < nodesMax; turn++ {
		pause(running, time.Second, 4*time.Second)
		if running.Err() != nil {
			return nil
		}
		change := ringChanges[turn%len(ringChanges)]
		if err := change.begin(c); err != nil {
			return err
		}
		if err := c.awaitQuiet(); err != nil {
			return err
		}
		counts[change.name]++
	}
	return nil
}

// A nemesis injects faults and changes the ring side by side, and counts both by name.
type nemesis struct {
	cluster         *cluster
	kinds           []fault
	struck, changed map[string]int
}

func newNemesis(c *cluster, kinds []fault) *nemesis {
	return &nemesis{c, kinds, map[string]int{}, map[string]int{}}
}

func (n *nemesis) run(running context.Context) error {
	var faultError, ringError error
	var both workers
	both.spawn(func() { faultError = injectFaults(running, n.cluster, n.kinds, n.struck) })
	both.spawn(func() { ringError = changeRing(running, n.cluster, n.changed) })
	both.Wait()
	return errors.Join(faultError, ringError)
}

func (n *nemesis) didEnough(length time.Duration) bool {
	return len(n.changed) > 0 && (length < allFaultsWithin || len(n.struck) == len(n.kinds))
}

func (n *nemesis) String() string {
	return fmt.Sprintf("faults: %v; ring changes: %v", n.struck, n.changed)
}
