// Package tholos is the client of the Tholos database (docs/reference/go.md).
//
//	db, err := tholos.Connect(ctx, tholos.Config{Hosts: []string{"127.0.0.1"}})
//	...
//	var name string
//	err = db.QueryRow(ctx, "SELECT cluster_name FROM system.local").Scan(&name)
package tholos

import (
	"cmp"
	"context"
	"crypto/tls"
	"time"

	"google.golang.org/grpc/codes"
	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

// Consistency is a consistency level.
type Consistency = api.Consistency

// The consistency levels.
const (
	Any         = api.Consistency_CONSISTENCY_ANY
	One         = api.Consistency_CONSISTENCY_ONE
	Two         = api.Consistency_CONSISTENCY_TWO
	Three       = api.Consistency_CONSISTENCY_THREE
	Quorum      = api.Consistency_CONSISTENCY_QUORUM
	All         = api.Consistency_CONSISTENCY_ALL
	LocalOne    = api.Consistency_CONSISTENCY_LOCAL_ONE
	LocalQuorum = api.Consistency_CONSISTENCY_LOCAL_QUORUM
	EachQuorum  = api.Consistency_CONSISTENCY_EACH_QUORUM
	Serial      = api.Consistency_CONSISTENCY_SERIAL
	LocalSerial = api.Consistency_CONSISTENCY_LOCAL_SERIAL
)

// BatchKind says what holds between the partitions of a batch.
type BatchKind = api.BatchRequest_Kind

// The kinds of batches.
const (
	Logged   = api.BatchRequest_LOGGED
	Unlogged = api.BatchRequest_UNLOGGED
	Counter  = api.BatchRequest_COUNTER
)

// Config says how to reach a cluster.
type Config struct {
	Hosts          []string // HOST or HOST:PORT. One that responds is enough to find the other nodes.
	Datacenter     string   // By default it is that of the first host that responds.
	User, Password string
	TLS            *tls.Config

	Keyspace          string
	Consistency       Consistency   // Quorum
	SerialConsistency Consistency   // Serial
	Timeout           time.Duration // of connecting, and of each page with its retries, if the context has no deadline: 10 seconds

	// These are the paths of PEM files, which each new connection reads again. CA turns TLS on. They take precedence over TLS.
	CA, Certificate, Key string
	// If it is set, it gives the password each time a stream is opened or a node is probed, which is every few seconds.
	PasswordFunc func(context.Context) (string, error)
	RequestsMax  int // that run at once: 4,096. The others wait for their turn.
	Tracer       Tracer
}

// Options apply to one statement. Pass them before its values. A zero field leaves the default.
type Options struct {
	Consistency, SerialConsistency Consistency
	PageSize                       uint32
	PagingState                    []byte
	Timestamp                      int64    // microseconds since 1970
	RequestID                      [16]byte // By default it is new.
	NoRequestID                    bool     // A write that may have been applied is then not sent again.
}

// Named has the values of a statement by the names of its markers. Pass it as the only value.
type Named map[string]any

// Statement is a part of a batch.
type Statement struct {
	Text   string
	Values []any
}

// Client is safe for concurrent use. One serves a whole program.
type Client struct {
	config     Config
	nodes      *nodes
	prepared   preparedCache
	timestamps timestampSource
	turns      turns
	budget     retryBudget
}

// Connect returns when a host has described the cluster. The context limits only that.
func Connect(ctx context.Context, config Config) (*Client, error) {
	config.Timeout = cmp.Or(config.Timeout, 10*time.Second)
	if len(config.Hosts) == 0 {
		config.Hosts = []string{"127.0.0.1"}
	}
	if config.RequestsMax < 0 {
		return nil, errorf(codes.InvalidArgument, "Config.RequestsMax is negative")
	}
	c := &Client{config: config, turns: turns{running: make(chan struct{}, cmp.Or(config.RequestsMax, 4096))}}
	ctx, cancel := context.WithDeadline(ctx, c.deadline(ctx))
	defer cancel()
	var err error
	if c.nodes, err = discover(ctx, config); err != nil {
		return nil, err
	}
	return c, nil
}

// Close ends all requests and watches.
func (c *Client) Close() { c.nodes.close() }

// Query runs a statement, with a value for each marker. The rows report its error.
func (c *Client) Query(ctx context.Context, text string, values ...any) *Rows {
	return newRows(ctx, c.newExecute(text, values))
}

// QueryRow runs a statement and returns its first row. Scan reports its error, or ErrNoRows.
func (c *Client) QueryRow(ctx context.Context, text string, values ...any) Row {
	return c.Query(ctx, text, values...).First()
}

// Exec runs a statement and ignores its rows. For one with a condition, use QueryRow and Row.Applied.
func (c *Client) Exec(ctx context.Context, text string, values ...any) error {
	_, _, err := c.newExecute(text, values).run(ctx)
	return err
}

// Batch runs several writes as one. The rows report its error.
func (c *Client) Batch(ctx context.Context, kind BatchKind, options Options, statements ...Statement) *Rows {
	return newRows(ctx, c.newBatch(kind, options, statements))
}

func (c *Client) deadline(ctx context.Context) time.Time {
	if deadline, ok := ctx.Deadline(); ok {
		return deadline
	}
	return time.Now().Add(c.config.Timeout)
}
