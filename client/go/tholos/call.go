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
	grace       = 100 * time.Millisecond // The node's own timeout says more than the client's.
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
	timestamp               *int64
	id                      []byte
	attempt                 uint32
	keyspace                string // of the token, if that is known
	token                   int64
	deadline                time.Time
	tried                   []*link
}

// run returns one page.
func (r *call) run(ctx context.Context) (*api.ExecuteResponse, *columns, error) {
	r.deadline, r.tried = r.client.deadline(ctx), nil
	var last *Error
	uncertain := false
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 500*time.Millisecond) {
		response, of, failure := r.try(ctx, uncertain)
		if failure == nil {
			return response, of, nil
		}
		if failure == errNotRepeatable {
			break
		}
		if last == nil || len(r.tried) > 0 || failure.Code != codes.Unavailable {
			last = failure
		}
		if failure.MaybeApplied && !r.reads {
			uncertain = true
			if r.attempt++; r.id == nil || r.attempt > attemptsMax {
				break
			}
		}
		if !failure.transient() || time.Until(r.deadline) <= pause {
			break
		}
		if !sleep(ctx, pause/2+rand.N(pause/2)) {
			last = errorOfContext(ctx)
			break
		}
	}
	last.MaybeApplied = uncertain
	return nil, nil, last
}

var errNotRepeatable = errorf(codes.Aborted, "a request id does not protect the statement")

func (r *call) try(ctx context.Context, uncertain bool) (*api.ExecuteResponse, *columns, *Error) {
	if uncertain {
		if failure := r.checkRepeatable(ctx); failure != nil {
			return nil, nil, failure
		}
	}
	if !r.bound {
		if failure := r.bind(ctx, nil, false); failure != nil {
			return nil, nil, failure
		}
	}
	l := r.pick()
	response, of, failure := r.execute(ctx, l)
	if failure == nil || failure.Code != codes.NotFound {
		return response, of, failure
	}
	if failure := r.bind(ctx, l, true); failure != nil {
		return nil, nil, failure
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
	answer, failure := l.session(r.token).call(ctx, message, left)
	if failure != nil {
		r.tried = append(r.tried, l)
	}
	return answer, failure
}

func (r *call) prepare(ctx context.Context, l *link, text string) (*prepared, *Error) {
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
