package tholos

import (
	"cmp"
	"context"
	"iter"
	"time"

	"google.golang.org/grpc/codes"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// ChangeKind says what to do with a change (docs/guides/watch.md).
type ChangeKind = api.Change_Kind

// The kinds of changes.
const (
	Insert          = api.Change_INSERT
	Update          = api.Change_UPDATE
	Delete          = api.Change_DELETE
	DeleteRange     = api.Change_DELETE_RANGE
	DeletePartition = api.Change_DELETE_PARTITION
	Static          = api.Change_STATIC
	Current         = api.Change_CURRENT
	Reset           = api.Change_RESET
	TooLarge        = api.Change_TOO_LARGE
)

// WatchOptions say where a watch starts.
type WatchOptions struct {
	Cursor      []byte
	Snapshot    bool // Without a cursor, begin with the current rows.
	RowBytesMax uint32
	OutageMax   time.Duration // how long it tries to resume: 5 minutes
}

// Bound has the first clustering columns of one end of a deleted range.
type Bound struct {
	Row
	Inclusive bool
}

// Change is described by the message of that name in tholos.proto.
type Change struct {
	Row
	Kind                              ChangeKind
	ID                                []byte
	Timestamp, FirstExpiry, RowExpiry int64
	Start, End                        Bound
}

// Changes are those of one response.
type Changes struct {
	Changes  []Change
	Cursor   []byte // Store it after applying the changes.
	CaughtUp bool
}

// Watch yields the changes of what the SELECT names, and resumes on another node by itself. The first element comes once the watch has
// its starting position. An error is the last element, also when the context ends.
func (c *Client) Watch(ctx context.Context, options WatchOptions, text string, values ...any) iter.Seq2[Changes, error] {
	return func(yield func(Changes, error) bool) {
		w := watch{call: c.newExecute(text, values), options: options, yield: yield, patience: c.config.Timeout}
		for {
			failure := w.follow(ctx)
			if failure == nil {
				return
			}
			w.failingSince = cmp.Or(w.failingSince, time.Now())
			if ctx.Err() != nil {
				failure = errorOfContext(ctx)
			}
			// The stream that it shares may be older than the password.
			relogin := failure.Code == codes.Unauthenticated && c.config.PasswordFunc != nil && time.Since(w.failingSince) < 2*reloginPause
			if ctx.Err() != nil || !failure.transient() && !relogin || time.Since(w.failingSince) > w.patience {
				yield(Changes{}, failure)
				return
			}
			sleep(ctx, 200*time.Millisecond)
		}
	}
}

type watch struct {
	call                *call
	options             WatchOptions
	yield               func(Changes, error) bool
	patience            time.Duration
	failingSince        time.Time
	columns, clustering *columns
}

// follow reads one stream. It returns nil if the consumer has stopped.
func (w *watch) follow(ctx context.Context) *Error {
	r := w.call
	r.deadline = time.Now().Add(r.client.config.Timeout)
	l := r.pick()
	if l == nil {
		return r.client.nodes.unavailable()
	}
	if failure := r.bind(ctx, l, true); failure != nil {
		return failure
	}
	r.tried = append(r.tried, l)
	l.watches.Add(1)
	defer l.watches.Add(-1)
	request := &api.WatchRequest{Query: r.parts[0].Text, RawValues: r.parts[0].encoded, Keyspace: r.client.config.Keyspace,
		Cursor: w.options.Cursor, Snapshot: w.options.Snapshot, RowBytesMax: w.options.RowBytesMax,
		RowFormat: api.RowFormat_ROW_FORMAT_RAW, HeartbeatSeconds: heartbeatSeconds}
	if r.localOnly {
		request.Consistency = LocalQuorum
	}
	subscribed := l.subscribe(request)
	defer subscribed.cancel()
	for {
		response, failure := subscribed.next(ctx)
		if failure != nil {
			return failure
		}
		if len(response.Columns) > 0 {
			w.columns = columnsOf(response.Columns, nil)
			w.clustering = columnsOf(response.Columns[min(int(response.PartitionKeySize), len(response.Columns)):], nil)
		}
		if w.columns == nil {
			return errorf(codes.DataLoss, "%s: malformed response", l.address)
		}
		w.failingSince, w.patience = time.Time{}, cmp.Or(w.options.OutageMax, 5*time.Minute)
		if !w.yield(w.decode(response), nil) {
			return nil
		}
	}
}

func (w *watch) decode(response *api.WatchResponse) Changes {
	if len(response.Cursor) > 0 {
		w.options.Cursor = response.Cursor
	}
	all := Changes{Cursor: w.options.Cursor, CaughtUp: response.CaughtUp}
	for _, each := range response.Changes {
		change := Change{Kind: each.Kind, ID: each.Id, Timestamp: each.Timestamp, FirstExpiry: each.FirstExpiry, RowExpiry: each.RowExpiry,
			Start: w.bound(each.Start), End: w.bound(each.End)}
		if in := (reader{rest: each.RawRow}); each.Kind != Reset {
			change.Row = Row{of: w.columns, values: in.values(len(w.columns.types))}
			change.err = in.err
		}
		all.Changes = append(all.Changes, change)
	}
	return all
}

func (w *watch) bound(of *api.RangeBound) Bound {
	b := Bound{of: w.clustering, Inclusive: of.GetInclusive()}
	for _, value := range of.GetValues()[:min(len(of.GetValues()), len(w.clustering.types))] {
		b.values = append(b.values, append([]byte{}, value.GetCql()...))
	}
	return b
}
