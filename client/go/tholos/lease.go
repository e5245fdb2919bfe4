package tholos

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

const (
	silenceMax = 3 * time.Second
	leaseTick  = 250 * time.Millisecond
	unlimited  = math.MaxInt64
)

var errSilent = status.Error(codes.Unavailable, "the node is silent")

// A lease is the life of a stream, which the client keeps only while its node is of use (docs/guides/proxies.md).
type lease struct {
	link               *link
	ctx                context.Context
	cancel             context.CancelCauseFunc
	began              time.Time
	connects           bool
	goesAway           chan struct{} // It is closed at GOAWAY.
	allowance          atomic.Int64  // of silence, from now on
	quietMax           time.Duration // limits the silence of a node that sends no notices, or has announced a large response
	heard, awaitsLarge atomic.Bool
	notices            bool // It belongs to the stream's reader.
}

// newLease keeps the connection open until the lease's context ends. On a slow link, a new stream waits behind the bytes of earlier
// ones, so its time does not run while `waits` says so.
func newLease(l *link, quietMax time.Duration, waits func() bool) *lease {
	e := &lease{link: l, quietMax: quietMax, began: time.Now(), connects: l.connection.GetState() != connectivity.Ready, goesAway: make(chan struct{})}
	e.ctx, e.cancel = context.WithCancelCause(metadata.AppendToOutgoingContext(l.ctx, "tholos-notices", "1"))
	e.allowance.Store(int64(l.node.patience()))
	l.hold()
	go func() {
		defer l.release()
		defer e.awaitLarge(false)
		// It counts ticks, so that time in which this process has not run does not count.
		for sleep(e.ctx, leaseTick) {
			isBehind := l.largeResponses.Load() > 0 && !e.awaitsLarge.Load() || !e.heard.Load() && waits()
			if !isBehind && e.allowance.Add(-int64(leaseTick)) < 0 {
				if !e.heard.Load() {
					l.node.noteConnecting(time.Since(e.began))
				}
				e.cancel(errSilent)
			}
		}
	}()
	return e
}

// opened follows the opening of the stream.
func (e *lease) opened() {
	go func() {
		// gRPC opens streams a moment before it says that it is ready.
		connection := e.link.connection
		if connection.WaitForStateChange(e.ctx, connectivity.Connecting) && connection.WaitForStateChange(e.ctx, connectivity.Ready) {
			close(e.goesAway)
		}
	}()
}

// hear is for the stream's reader. The notice may be nil.
func (e *lease) hear(notice *api.Notice) {
	if !e.heard.Swap(true) && e.connects {
		e.link.node.noteConnecting(time.Since(e.began))
	}
	if e.notices = e.notices || notice != nil; e.notices && !notice.GetLargeResponse() {
		e.allowance.Store(int64(silenceMax))
	} else {
		e.allowance.Store(int64(e.quietMax))
	}
	e.awaitLarge(notice.GetLargeResponse())
	if notice.GetLeave() {
		e.link.distrust()
	}
}

// awaitLarge tells the connection's other streams, whose notices wait behind a large response.
func (e *lease) awaitLarge(awaits bool) {
	if awaits && !e.awaitsLarge.Swap(true) {
		e.link.largeResponses.Add(1)
	}
	if (!awaits || e.ctx.Err() != nil) && e.awaitsLarge.Swap(false) {
		e.link.largeResponses.Add(-1)
	}
}

// missResponse limits the silence: whatever it has announced, a node responds by a call's deadline.
func (e *lease) missResponse() {
	if left := e.allowance.Load(); left > int64(silenceMax) {
		e.allowance.CompareAndSwap(left, int64(silenceMax))
	}
}

func (e *lease) hearError(failure *api.Error) {
	code, cause := codes.Code(failure.Code), failure.Detail.GetCause()
	// A stream keeps its password.
	if code == codes.Unauthenticated || cause == api.ErrorDetail_STOPPING || code == codes.Unavailable && cause != api.ErrorDetail_REQUEST_ID {
		e.link.distrust()
	}
}

// fail ends the lease after its stream has failed, and returns the error for its calls.
func (e *lease) fail(err error) *Error {
	if e.link.ctx.Err() != nil {
		err = status.Error(codes.Unavailable, "the client has closed the connection")
	} else if e.ctx.Err() != nil {
		err = context.Cause(e.ctx)
	}
	e.cancel(err)
	failure := errorOfCall(e.link.address, err)
	if failure.Code == codes.Unavailable || failure.Code == codes.Unimplemented { // Another node may know the method.
		failure.Code = codes.Unavailable
		e.link.retire()
	} else {
		e.link.distrust()
	}
	return failure
}
