package tholos

import (
	"context"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc/codes"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

const (
	attemptsMax = 32
	// In one attempt. Behind a proxy, the next stream may reach another node than the one that has prepared.
	preparationsMax = 4
	grace           = 100 * time.Millisecond // The node's own timeout says more than the client's.
)

type part struct {
	Statement
	prepared *prepared // nil without values
	encoded  []byte
}

// A call is one request: preparing, binding, and retrying on other nodes (docs/guides/retries.md).
type call struct {
	client                  *Client
	options                 Options
	parts                   []part
	batch                   *BatchKind
	reads, localOnly, bound bool
	frozen                  bool // The values must not be read again.
	timestamp               *int64
	id                      []byte
	attempt                 uint32
	time                    int64  // It is set if the client has added the id.
	keyspace                string // of the token, if that is known
	token                   int64
	deadline                time.Time
	tried                   []*link
	address                 string // of the last attempt
}

// run returns one page.
func (r *call) run(ctx context.Context) (response *api.ExecuteResponse, of *columns, err error) {
	c := r.client
	if c.config.Tracer != nil {
		traced := r.traced()
		traced.Address = func() string { return r.address }
		end := c.config.Tracer(ctx, traced)
		defer func() { end(err) }()
	}
	if failure := c.turns.enter(ctx, c.config.Timeout); failure != nil {
		return nil, nil, failure
	}
	defer func() { c.turns.leave(err == nil) }()
	c.budget.add(retriesPerRequest)
	r.deadline, r.tried = c.deadline(ctx), nil
	response, of, failure := r.try(ctx, false)
	if failure == nil {
		return response, of, nil
	}
	return r.retry(ctx, failure)
}

func (r *call) retry(ctx context.Context, failure *Error) (response *api.ExecuteResponse, of *columns, _ error) {
	last, uncertain, mayLogIn := failure, false, r.client.config.PasswordFunc != nil
	for misses, refusals := 0, 0; failure != errNotRepeatable; {
		if len(r.tried) > 0 || failure.Code != codes.Unavailable || failure.Detail != nil {
			last = failure
		}
		if failure.MaybeApplied && !r.reads {
			uncertain = true
			if r.attempt++; r.id == nil || r.attempt > attemptsMax || failure.Is(ErrApplied) {
				break
			}
		}
		// A node that stops, or cannot be reached, is spared no work by a pause.
		fromNode := failure.Detail != nil && failure.Detail.Cause != api.ErrorDetail_STOPPING
		var pause time.Duration
		switch {
		case failure.Code == codes.Unauthenticated && mayLogIn:
			pause, mayLogIn = reloginPause, false
		case !failure.transient():
		case fromNode:
			pause, refusals = jittered(min(10*time.Millisecond<<(2*min(refusals, 5)), 4*time.Second)), refusals+1
		default:
			pause, misses = jittered(min(10*time.Millisecond<<min(misses, 6), 500*time.Millisecond)), misses+1
		}
		if pause == 0 {
			break
		}
		if !r.pause(ctx, pause, fromNode) {
			if ctx.Err() != nil && time.Until(r.deadline) > 0 {
				last = errorOfContext(ctx)
			}
			break
		}
		if response, of, failure = r.try(ctx, uncertain); failure == nil {
			r.client.budget.add(float64(min(refusals, 1)))
			return response, of, nil
		}
	}
	last.MaybeApplied = uncertain
	return nil, nil, last
}

func jittered(pause time.Duration) time.Duration { return pause/2 + rand.N(pause/2) }

// pause returns false if no time is left for an attempt. A long pause ends half a second before the deadline.
func (r *call) pause(ctx context.Context, duration time.Duration, needsBudget bool) bool {
	const reserve = 500 * time.Millisecond
	for ; ; duration = jittered(reserve) {
		if left := time.Until(r.deadline); left > reserve {
			duration = min(duration, left-reserve)
		} else if duration >= left {
			return false
		}
		if !sleep(ctx, duration) {
			return false
		}
		if !needsBudget || r.client.budget.take() {
			return true
		}
	}
}

var errNotRepeatable = errorf(codes.Aborted, "a request id does not protect the statement")

func (r *call) try(ctx context.Context, uncertain bool) (*api.ExecuteResponse, *columns, *Error) {
	if uncertain {
		if failure := r.checkRepeatable(ctx); failure != nil {
			return nil, nil, failure
		}
	}
	response, of, failure := r.prepareAndExecute(ctx)
	if failure == nil || uncertain || failure.Detail.GetCause() != api.ErrorDetail_REQUEST_ID {
		return response, of, failure
	}
	// The id has made the write need Paxos. Without it, the write is not sent again after an unknown outcome.
	id, made := r.id, r.time
	r.id, r.time, r.attempt = nil, 0, 0
	if response, of, failure = r.prepareAndExecute(ctx); failure != nil && !failure.MaybeApplied {
		r.id, r.time, r.attempt = id, made, 1
	}
	return response, of, failure
}

func (r *call) prepareAndExecute(ctx context.Context) (*api.ExecuteResponse, *columns, *Error) {
	if !r.bound {
		if failure := r.bind(ctx, nil, false); failure != nil {
			return nil, nil, failure
		}
	}
	l := r.pick()
	for range preparationsMax {
		response, of, failure := r.execute(ctx, l)
		if failure == nil || failure.Code != codes.NotFound {
			return response, of, failure
		}
		if failure := r.bind(ctx, l, true); failure != nil {
			return nil, nil, failure
		}
	}
	return r.execute(ctx, l)
}

func (r *call) checkRepeatable(ctx context.Context) (failure *Error) {
	for _, each := range r.parts {
		p := r.client.prepared.find(each.Text)
		if p == nil {
			if p, failure = r.prepare(ctx, nil, each.Text); failure != nil {
				return failure
			}
		}
		if !p.AppliesOnce {
			return errNotRepeatable
		}
	}
	return nil
}

// pick returns nil if no node is reachable.
func (r *call) pick() *link {
	if l := r.client.nodes.pick(r.keyspace, r.token, r.tried, r.localOnly); l != nil {
		return l
	}
	r.tried = nil
	return r.client.nodes.pick(r.keyspace, r.token, nil, r.localOnly)
}

func (r *call) execute(ctx context.Context, l *link) (*api.ExecuteResponse, *columns, *Error) {
	message, of := r.message()
	answer, failure := r.send(ctx, l, message)
	if failure != nil {
		return nil, nil, failure
	}
	response := answer.GetExecute()
	if response.GetSetKeyspace() != "" {
		return nil, nil, errorf(codes.InvalidArgument, "USE has no effect: set Config.Keyspace")
	}
	if rows := response.GetRows(); len(rows.GetColumns()) > 0 {
		known := of
		if of = columnsOf(rows.Columns, rows.ResultId); known != nil {
			r.parts[0].prepared.result.Store(of)
		}
	}
	return response, of, nil
}

func (r *call) send(ctx context.Context, l *link, message *api.SessionCall) (*api.SessionAnswer, *Error) {
	if ctx.Err() != nil {
		return nil, errorOfContext(ctx)
	}
	if l == nil {
		return nil, r.client.nodes.unavailable()
	}
	left := min(time.Until(r.deadline), 10*time.Minute)
	if r.id != nil {
		left = min(left, max(left/2, 2*time.Second)) // A write leaves time for another attempt.
	}
	message.TimeoutMs = uint32(max((left - min(grace, left/10)).Milliseconds(), 1))
	r.address = l.address
	answer, failure := l.session(r.token).call(ctx, message, left)
	// Each node counts a rate limit for itself, so trying the others would multiply the rate.
	if failure != nil && failure.Detail.GetCause() != api.ErrorDetail_RATE_LIMIT {
		r.tried = append(r.tried, l)
	}
	return answer, failure
}

// prepare prepares on the link, or on any. Requests that need the same at the same time wait for the first of them.
func (r *call) prepare(ctx context.Context, l *link, text string) (*prepared, *Error) {
	for key := (preparingKey{l, text}); ; {
		shared, isFirst := r.client.prepared.join(key)
		if isFirst {
			p, failure := r.prepareAlone(ctx, l, text)
			// If this request has been cancelled, another one takes over.
			if shared.prepared = p; failure != nil && ctx.Err() == nil {
				shared.failure = *failure
			}
			r.client.prepared.end(key)
			return p, failure
		}
		select {
		case <-shared.done:
		case <-ctx.Done():
			return nil, errorOfContext(ctx)
		case <-time.After(time.Until(r.deadline)):
			return nil, errorf(codes.DeadlineExceeded, "the statement was not prepared in time")
		}
		if shared.prepared != nil {
			return shared.prepared, nil
		}
		if failure := shared.failure; failure.Code != codes.OK {
			return nil, &failure
		}
	}
}

func (r *call) prepareAlone(ctx context.Context, l *link, text string) (*prepared, *Error) {
	if l == nil {
		l = r.pick()
	}
	request := &api.PrepareRequest{Query: text, Keyspace: r.client.config.Keyspace}
	answer, failure := r.send(ctx, l, &api.SessionCall{Call: &api.SessionCall_Prepare{Prepare: request}})
	if failure != nil {
		failure.MaybeApplied = false
		return nil, failure
	}
	if answer.GetPrepare() == nil {
		return nil, errorf(codes.DataLoss, "%s: malformed response", l.address)
	}
	return r.client.prepared.put(text, answer.GetPrepare()), nil
}

// bind prepares on the link, or on any if it is nil. With anew, it does so also for statements that the client knows.
func (r *call) bind(ctx context.Context, l *link, anew bool) (failure *Error) {
	fresh := map[string]*prepared{}
	for i := range r.parts {
		each := &r.parts[i]
		if len(each.Values) == 0 {
			continue
		}
		p := fresh[each.Text]
		if !anew {
			p = r.client.prepared.find(each.Text)
		}
		if p == nil {
			if p, failure = r.prepare(ctx, l, each.Text); failure != nil {
				return failure
			}
			fresh[each.Text] = p
		}
		if each.prepared != nil && p.ParametersId != 0 && each.prepared.ParametersId == p.ParametersId {
			continue // The application may have changed its values since they were encoded.
		}
		if r.frozen && p.ParametersId != each.prepared.ParametersId {
			return errorf(codes.InvalidArgument, "the types of the markers have changed since the row was encoded")
		}
		if r.frozen {
			continue
		}
		encoded, err := p.markers.encode(each.Values)
		if err != nil && fresh[each.Text] == nil {
			return r.bind(ctx, nil, true) // The table may have changed.
		}
		if err != nil {
			return errorf(codes.InvalidArgument, "%v", err)
		}
		each.prepared, each.encoded = p, encoded
		if key := p.PartitionKeyIndexes; i == 0 && len(key) > 0 && int(key[0]) < len(p.Parameters) {
			r.keyspace, r.token = p.Parameters[key[0]].Keyspace, tokenOf(partitionKey(encoded, key))
		}
	}
	r.bound = true
	return nil
}
