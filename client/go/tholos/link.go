package tholos

import (
	"context"
	"crypto/rand"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// A distrusted link is replaced at an age that doubles from the first to the second of these, unless it has reached the third.
const firstLinkAge, longestLinkAge, provenLinkAge = 100 * time.Millisecond, 3200 * time.Millisecond, 10 * time.Second

// A link is one connection to an address, with a session for each shard and a stream for its watches. It connects when it is first used.
// Once it is retired it gets no more requests, and it closes with its last stream.
type link struct {
	node                          *node
	address                       string
	connection                    *grpc.ClientConn
	stub                          api.TholosClient
	ctx                           context.Context
	close                         context.CancelFunc
	made                          time.Time
	loginKey                      string // By this, a session takes over the login of an earlier one, and so outlives a change of the password.
	retired                       chan struct{}
	distrusted                    atomic.Bool
	open, watches, largeResponses atomic.Int64
	replace                       func() // It gives the node another link, unless that has one.

	mutex               sync.Mutex
	streams             int
	sessions            map[uint64]*session
	watchStream         *watchStream
	shards, ignoredBits uint64
}

func newLink(ctx context.Context, n *node, login []grpc.DialOption) (*link, error) {
	// With a growing window, each response would be followed by a ping. Each stream and probe limits by itself how long it connects.
	connection, err := grpc.NewClient(n.address, append(slices.Clip(login), grpc.WithNoProxy(), grpc.WithDisableRetry(),
		grpc.WithDisableServiceConfig(), grpc.WithStaticStreamWindowSize(4<<20), grpc.WithStaticConnWindowSize(16<<20),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(256<<20)),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: 10 * time.Minute}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 10 * time.Second, PermitWithoutStream: true}))...)
	if err != nil {
		return nil, err
	}
	l := &link{node: n, address: n.address, connection: connection, stub: api.NewTholosClient(connection), made: time.Now(),
		loginKey: rand.Text(), retired: make(chan struct{}), sessions: map[uint64]*session{}}
	l.ctx, l.close = context.WithCancel(ctx)
	context.AfterFunc(l.ctx, func() { _ = connection.Close() }) // Only a second Close fails.
	return l, nil
}

func (l *link) alive() bool {
	if l == nil {
		return false
	}
	select {
	case <-l.retired:
		return false
	default:
		return l.ctx.Err() == nil
	}
}

func (l *link) retire() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.alive() {
		close(l.retired)
	}
	if l.streams == 0 {
		l.close()
	}
}

// distrust has the link replaced, because behind a load balancer the next connection may lead to another node.
func (l *link) distrust() {
	if l.distrusted.Swap(true) {
		return
	}
	age := min(max(2*time.Duration(l.node.replacedAfter.Load()), firstLinkAge), longestLinkAge)
	if time.Since(l.made) > provenLinkAge {
		age = firstLinkAge
	}
	l.node.replacedAfter.Store(int64(age))
	time.AfterFunc(age-time.Since(l.made), l.replace)
}

func (l *link) hold() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.streams++
}

func (l *link) release() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if l.streams--; l.streams == 0 && !l.alive() {
		l.close()
	}
}

func (l *link) hasStreams() bool {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.streams > 0
}

func (l *link) session(token int64) *session {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	shard, _ := bits.Mul64((uint64(token)+1<<63)<<l.ignoredBits, l.shards)
	if l.sessions[shard] == nil {
		l.sessions[shard] = &session{link: l, shard: shard, wake: make(chan struct{}, 1), waiting: map[uint64]*pending{}}
	}
	return l.sessions[shard]
}

// A missing header counts as 0.
func (l *link) learnSharding(header metadata.MD) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.shards, _ = strconv.ParseUint(strings.Join(header["tholos-shard-count"], ""), 10, 10)
	l.ignoredBits, _ = strconv.ParseUint(strings.Join(header["tholos-sharding-ignore-msb"], ""), 10, 6)
}
