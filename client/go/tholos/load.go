package tholos

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
)

const retriesMax, retriesPerSecond, retriesPerRequest = 100, 10, 0.1

// turns lets some requests run, and the others wait.
type turns struct {
	running     chan struct{}
	succeededAt atomic.Pointer[time.Time]
}

// enter gives up when the context ends. If that has no deadline, it also does when no request has succeeded for the timeout.
func (t *turns) enter(ctx context.Context, timeout time.Duration) *Error {
	select {
	case t.running <- struct{}{}:
		return nil
	default:
	}
	_, limited := ctx.Deadline()
	for left := timeout; left > 0 || limited; {
		select {
		case t.running <- struct{}{}:
			return nil
		case <-ctx.Done():
			return errorOfContext(ctx)
		case <-time.After(max(left, time.Second)):
		}
		if left = 0; t.succeededAt.Load() != nil {
			left = time.Until(t.succeededAt.Load().Add(timeout))
		}
	}
	return errorf(codes.ResourceExhausted, "the request has not got its turn in time: %d others are running (Config.RequestsMax)", cap(t.running))
}

func (t *turns) leave(succeeded bool) {
	if succeeded && len(t.running) == cap(t.running) {
		now := time.Now()
		t.succeededAt.Store(&now)
	}
	<-t.running
}

// A retry after a node's error takes one from the retryBudget, and gives it back if it succeeds. The zero value is full.
type retryBudget struct {
	mutex      sync.Mutex
	spent      float64
	refilledAt time.Time
}

func (b *retryBudget) add(retries float64) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.spent = max(b.spent-retries, 0)
}

func (b *retryBudget) take() bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	now := time.Now()
	b.spent, b.refilledAt = max(b.spent-now.Sub(b.refilledAt).Seconds()*retriesPerSecond, 0), now
	if b.spent+1 > retriesMax {
		return false
	}
	b.spent++
	return true
}
