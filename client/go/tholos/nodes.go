package tholos

import (
	"cmp"
	"context"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

const (
	tick                = 500 * time.Millisecond
	unreachableTicksMax = 4
	refreshTicks        = 6
	spareTicksMax       = 60
	picksPerTurn        = 32 // Concurrent requests for one node share its messages, which saves about 15 % of the CPU time.
)

type node struct {
	address string
	contact bool
	link    atomic.Pointer[link] // While it is not alive, the node gets no requests.
	timeout time.Duration
	lastID  atomic.Uint64 // of its calls and watches
	// These are durations: of its last connecting, and the age at which its last distrusted link was replaced.
	connectedIn, replacedAfter atomic.Int64

	// These are guarded by nodes.mutex.
	datacenter string
	listed     bool
	failure    *Error

	// These belong to its goroutine. Probes have their own connection, so that they do not wait behind large messages.
	control *link
	version []byte
}

// patience is how long a first response may take, with the name's look-up, TCP and TLS.
func (n *node) patience() time.Duration {
	return max(silenceMax, min(2*time.Duration(n.connectedIn.Load()), n.timeout))
}

// noteConnecting is for a connection that was made, or given up.
func (n *node) noteConnecting(took time.Duration) { n.connectedIn.Store(int64(took)) }

type ring struct {
	lastTokens []int64
	replicas   [][]*node // the local ones
}

type view struct {
	datacenter string
	source     *node
	local      []*node
	others     []*node // local nodes that are reported as down, and contact points under other addresses
	remote     []*node
	rings      map[string]*ring
}

// nodes does discovery, failure detection and routing. Each node has a goroutine, which probes it while it is unreachable.
type nodes struct {
	config  Config
	timeout time.Duration // of connecting
	login   []grpc.DialOption
	ctx     context.Context
	close   context.CancelFunc
	view    atomic.Pointer[view]
	cluster atomic.Pointer[identity]
	picks   atomic.Uint32
	found   chan *Error // the first topology, or the first lasting error
	// The first contact point to respond is not its node's own address, as behind a forwarded port. The nodes' addresses may then lead
	// nowhere, so each is used only after it has answered a probe.
	indirect atomic.Bool
	// The cluster's time minus this host's, in microseconds.
	clockOffset atomic.Int64

	mutex sync.Mutex
	all   map[string]*node
}

func discover(ctx context.Context, config Config) (*nodes, error) {
	login, err := loginOptions(config)
	if err != nil {
		return nil, errorf(codes.InvalidArgument, "%v", err)
	}
	ns := &nodes{config: config, login: login, all: map[string]*node{}, found: make(chan *Error, 1)}
	deadline, _ := ctx.Deadline() // Connect sets one.
	ns.timeout = max(config.Timeout, min(time.Until(deadline), time.Minute))
	ns.ctx, ns.close = context.WithCancel(context.Background())
	ns.picks.Store(rand.Uint32())
	ns.mutex.Lock()
	for _, host := range config.Hosts {
		host = strings.TrimPrefix(host, "dns:///")
		if _, _, err := net.SplitHostPort(host); err != nil {
			host = net.JoinHostPort(strings.Trim(host, "[]"), "9043")
		}
		ns.add(host, true, ns.timeout)
	}
	ns.mutex.Unlock()
	var failure *Error
	select {
	case failure = <-ns.found:
	case <-ctx.Done():
		failure = ns.unavailable()
		failure.Message += ". Check the address, and Config.CA or Config.TLS if the cluster uses TLS"
	}
	if failure != nil {
		ns.close()
		return nil, failure
	}
	return ns, nil
}

// pick prefers a local replica. It returns nil if all reachable nodes were tried.
func (ns *nodes) pick(keyspace string, token int64, tried []*link, localOnly bool) *link {
	v, turn := ns.view.Load(), int(ns.picks.Add(1)/picksPerTurn)
	groups := [4][]*node{nil, v.local, v.others, v.remote}
	if r := v.rings[keyspace]; r != nil {
		i, _ := slices.BinarySearch(r.lastTokens, token)
		groups[0] = r.replicas[min(i, len(r.replicas)-1)]
	}
	if localOnly {
		groups[3] = nil
	}
	for _, group := range groups {
		for i := range group {
			if l := group[(turn+i)%len(group)].link.Load(); l.alive() && !slices.Contains(tried, l) {
				return l
			}
		}
	}
	return nil
}

func (ns *nodes) unavailable() *Error {
	if ns.ctx.Err() != nil {
		return errorf(codes.FailedPrecondition, "the client is closed")
	}
	ns.mutex.Lock()
	defer ns.mutex.Unlock()
	reasons := []string{"no node can be reached"}
	for _, n := range ns.all {
		if n.failure != nil && len(reasons) <= 5 {
			reasons = append(reasons, n.failure.Message)
		}
	}
	return errorf(codes.Unavailable, "%s", strings.Join(reasons, "; "))
}

// add requires the mutex.
func (ns *nodes) add(address string, contact bool, connectedIn time.Duration) *node {
	if ns.all[address] == nil {
		n := &node{address: address, contact: contact, timeout: ns.timeout}
		n.noteConnecting(connectedIn)
		ctx, cancel := context.WithCancel(ns.ctx)
		if !contact && !ns.indirect.Load() {
			n.failure = ns.revive(ctx, n)
		}
		ns.all[address] = n
		go func() {
			defer cancel()
			ns.supervise(ctx, n)
		}()
	}
	return ns.all[address]
}

func (ns *nodes) revive(ctx context.Context, n *node) *Error {
	if old := n.link.Load(); !old.alive() {
		return ns.replaceLink(ctx, n, old)
	}
	return nil
}

func (ns *nodes) replaceLink(ctx context.Context, n *node, old *link) *Error {
	pinned := ctx
	if known := ns.cluster.Load(); known != nil {
		pinned = metadata.AppendToOutgoingContext(ctx, "tholos-cluster-bin", cmp.Or(known.id, known.name))
	}
	l, err := newLink(pinned, n, ns.login)
	if err != nil {
		return errorf(codes.InvalidArgument, "%s: %v", n.address, err)
	}
	l.replace = func() {
		if l.alive() && ns.replaceLink(ctx, n, l) != nil {
			l.retire() // The next probe reports the error.
		}
	}
	if !n.link.CompareAndSwap(old, l) {
		old = l
	}
	if old != nil {
		old.retire()
	}
	return nil
}

func (ns *nodes) supervise(ctx context.Context, n *node) {
	failures, failedAt := 0, 0
	for ticks := 1; !ns.retire(n); ticks++ {
		l, v := n.link.Load(), ns.view.Load()
		due := !l.alive() || v == nil || !v.source.link.Load().alive() || ticks%refreshTicks == 0 && (v.source == n || l.watches.Load() > 0)
		pauseMax := unreachableTicksMax
		// Nothing depends on an address that a working contact point stands in for.
		if v != nil && ns.indirect.Load() && !n.contact && v.source.link.Load().alive() {
			pauseMax = spareTicksMax
		}
		if due && ticks >= failedAt+min(failures*failures/4, pauseMax) {
			failure := ns.probe(ctx, n)
			if failures, failedAt = min(failures+1, spareTicksMax), ticks; failure == nil {
				failures = 0
			}
			ns.report(n, failure)
		}
		if !sleep(ctx, jittered(tick*4/3)) {
			return
		}
	}
}

func (ns *nodes) retire(n *node) bool {
	ns.mutex.Lock()
	defer ns.mutex.Unlock()
	if l := n.link.Load(); n.contact || n.listed || l.alive() && l.open.Load() > 0 {
		return false
	}
	delete(ns.all, n.address)
	return true
}

func (ns *nodes) report(n *node, failure *Error) {
	ns.mutex.Lock()
	defer ns.mutex.Unlock()
	n.failure = failure
	if (failure == nil || !failure.transient()) && len(ns.found) == 0 {
		ns.found <- failure
	}
}

// probe ends no stream, because behind a load balancer it may reach another node than they have.
func (ns *nodes) probe(ctx context.Context, n *node) *Error {
	connects := !n.control.alive()
	if connects {
		var err error
		if n.control, err = newLink(ctx, n, ns.login); err != nil {
			return errorf(codes.InvalidArgument, "%s: %v", n.address, err)
		}
	}
	limited, cancel := context.WithTimeout(ctx, n.patience())
	defer cancel()
	if v := ns.view.Load(); v == nil || !v.source.link.Load().alive() {
		n.version = nil
	}
	asked := time.Now().UnixMicro()
	topology, err := n.control.stub.GetTopology(limited, &api.TopologyRequest{KnownVersion: n.version})
	if connects {
		n.noteConnecting(time.Since(time.UnixMicro(asked)))
	}
	if err == nil {
		if len(topology.Nodes) > 0 || n.version == nil {
			if failure := ns.install(n, topology); failure != nil {
				// The address leads out of the cluster, but a name may lead back once it is resolved again.
				n.control.retire()
				if l := n.link.Load(); l.alive() && failure.Code == codes.FailedPrecondition {
					l.retire()
				}
				return failure
			}
		}
		ns.followClock(topology.TimeMicros, asked)
		n.version = topology.Version
		return ns.revive(ctx, n)
	}
	n.control.retire() // A new link resolves the name again.
	failure := errorOfCall(n.address, err)
	// After other errors, such as a changed password, requests should get the node's own answer.
	if failure.Code != codes.Unavailable && failure.Code != codes.DeadlineExceeded && failure.Code != codes.Unimplemented {
		return cmp.Or(ns.revive(ctx, n), failure)
	}
	if l := n.link.Load(); l.alive() && !l.hasStreams() {
		l.retire()
	}
	return failure
}

// nowMicros is the cluster's time. Writes that are stamped by a wrong local clock would lose to older ones, or win over newer ones.
func (ns *nodes) nowMicros() int64 {
	return time.Now().UnixMicro() + ns.clockOffset.Load()
}

// followClock takes a time that a node has read since `asked`. The offset changes no more than that proves.
func (ns *nodes) followClock(clusterMicros, asked int64) {
	if clusterMicros != 0 {
		ns.clockOffset.Store(max(clusterMicros-time.Now().UnixMicro(), min(ns.clockOffset.Load(), clusterMicros-asked)))
	}
}

func (ns *nodes) install(source *node, topology *api.Topology) *Error {
	ns.mutex.Lock()
	defer ns.mutex.Unlock()
	if failure := ns.checkCluster(source, topology); failure != nil {
		return failure
	}
	if ns.view.Load() == nil {
		ns.indirect.Store(!slices.ContainsFunc(topology.Nodes, func(each *api.TopologyNode) bool { return each.Address == source.address }))
	}
	ns.cluster.Store(&identity{topology.ClusterName, topology.ClusterId, topology.Nodes})
	v := &view{datacenter: ns.config.Datacenter, source: source, rings: map[string]*ring{}}
	for _, n := range ns.all {
		n.listed = false
	}
	local := map[uint32]*node{}
	for i, each := range topology.Nodes {
		n := ns.add(each.Address, false, time.Duration(source.connectedIn.Load()))
		n.datacenter, n.listed = each.Datacenter, true
		if each.Up && each.Datacenter == ns.config.Datacenter {
			local[uint32(i)] = n
		}
	}
	v.local = slices.Collect(maps.Values(local))
	for _, n := range ns.all {
		switch {
		case !n.listed && !n.contact || slices.Contains(v.local, n):
		case n.datacenter == ns.config.Datacenter:
			v.others = append(v.others, n)
		default:
			v.remote = append(v.remote, n)
		}
	}
	rings := map[uint32]*ring{}
	for i, placement := range topology.Placements {
		rings[uint32(i)] = ringOf(placement, local)
	}
	for _, each := range topology.Keyspaces {
		v.rings[each.Keyspace] = rings[each.Placement]
	}
	ns.view.Store(v)
	return nil
}

func (ns *nodes) checkCluster(source *node, topology *api.Topology) *Error {
	if topology.ClusterId == "" { // Such a cluster would apply a repeated write twice.
		return errorf(codes.FailedPrecondition, "%s: this client needs all nodes upgraded to release 0.6 or later", source.address)
	}
	if known := ns.cluster.Load(); known != nil && !known.matches(topology) {
		return errorf(codes.FailedPrecondition, "%s belongs to another cluster, named %s", source.address, topology.ClusterName)
	}
	self := slices.IndexFunc(topology.Nodes, func(each *api.TopologyNode) bool { return string(each.HostId) == string(topology.HostId) })
	if self < 0 {
		return errorf(codes.Unavailable, "%s is not in the ring", source.address)
	}
	source.datacenter = topology.Nodes[self].Datacenter
	datacenter := cmp.Or(ns.config.Datacenter, source.datacenter)
	if ns.view.Load() == nil && !slices.ContainsFunc(topology.Nodes, func(each *api.TopologyNode) bool { return each.Datacenter == datacenter }) {
		return errorf(codes.InvalidArgument, "the cluster has no datacenter %q", datacenter)
	}
	ns.config.Datacenter = datacenter
	return nil
}

func ringOf(placement *api.Placement, local map[uint32]*node) *ring {
	r := &ring{lastTokens: placement.LastTokens, replicas: make([][]*node, max(len(placement.Replicas), 1))}
	for i, replicas := range placement.Replicas {
		for _, index := range replicas.Nodes {
			if n := local[index]; n != nil {
				r.replicas[i] = append(r.replicas[i], n)
			}
		}
	}
	return r
}

func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(duration):
		return true
	}
}
