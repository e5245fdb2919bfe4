package tholos

import (
	"context"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// A link is one connection to a node, with a session for each shard. It connects when it is first used, and ends with any session that
// is not retired.
type link struct {
	address           string
	stub              api.TholosClient
	ctx               context.Context
	end               context.CancelCauseFunc
	lastID, responses atomic.Uint64
	open, watches     atomic.Int64

	mutex               sync.Mutex
	sessions            map[uint64]*session
	shards, ignoredBits uint64
}

func newLink(ctx context.Context, address string, login []grpc.DialOption) (*link, error) {
	// With a growing window, each response would be followed by a ping.
	connection, err := grpc.NewClient(address, append(slices.Clip(login), grpc.WithNoProxy(), grpc.WithDisableRetry(),
		grpc.WithDisableServiceConfig(), grpc.WithStaticStreamWindowSize(4<<20), grpc.WithStaticConnWindowSize(16<<20),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(256<<20)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 10 * time.Second}))...)
	if err != nil {
		return nil, err
	}
	l := &link{address: address, stub: api.NewTholosClient(connection), sessions: map[uint64]*session{}}
	l.ctx, l.end = context.WithCancelCause(ctx)
	context.AfterFunc(l.ctx, func() { _ = connection.Close() }) // Only a second Close fails.
	return l, nil
}

func (l *link) alive() bool { return l != nil && l.ctx.Err() == nil }

func (l *link) session(token int64) *session {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	shard, _ := bits.Mul64((uint64(token)+1<<63)<<l.ignoredBits, l.shards)
	// A session keeps its password. Until it is replaced, requests get the node's refusal without a new stream each.
	if s := l.sessions[shard]; s != nil && s.refused.Load() && time.Since(s.began) > reloginPause {
		s.retire()
		delete(l.sessions, shard)
	}
	if l.sessions[shard] == nil {
		l.sessions[shard] = startSession(l, shard)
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
