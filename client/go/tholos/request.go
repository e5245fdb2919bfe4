package tholos

import (
	"cmp"
	cryptorand "crypto/rand"
	"math/rand/v2"
	"strings"
	"sync"
	"unicode"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

type timestampSource struct {
	mutex sync.Mutex
	last  int64
}

func (s *timestampSource) next(now int64) int64 {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.last = max(s.last+1, now)
	return s.last
}

func firstWord(text string) string {
	for {
		switch text = strings.TrimSpace(text); text[:min(2, len(text))] {
		case "--", "//":
			_, text, _ = strings.Cut(text, "\n")
		case "/*":
			_, text, _ = strings.Cut(text[2:], "*/")
		default:
			return strings.ToUpper(text[:len(text)-len(strings.TrimLeftFunc(text, unicode.IsLetter))])
		}
	}
}

func (c *Client) newCall(word string, options Options) *call {
	options.Consistency = cmp.Or(options.Consistency, c.config.Consistency)
	options.SerialConsistency = cmp.Or(options.SerialConsistency, c.config.SerialConsistency)
	r := &call{client: c, options: options, token: int64(rand.Uint64())}
	r.localOnly = options.Consistency == LocalOne || options.Consistency == LocalQuorum || options.Consistency == LocalSerial
	switch word {
	case "SELECT", "DESCRIBE", "DESC", "LIST":
		r.reads = true
	case "INSERT", "UPDATE", "DELETE", "BEGIN":
		r.localOnly = r.localOnly || options.SerialConsistency == LocalSerial
		r.timestamp = &r.options.Timestamp
		now := c.timestamps.next(c.nodes.nowMicros())
		*r.timestamp = cmp.Or(options.Timestamp, now)
		if options.NoRequestID {
			break
		}
		r.id, r.attempt = r.options.RequestID[:], 1
		if options.RequestID == [16]byte{} {
			cryptorand.Read(r.id)
			r.id[6] = r.id[6]&0x0f | 0x40
			r.time = now
		}
	}
	return r
}

func (c *Client) newExecute(text string, values []any) *call {
	var options Options
	if len(values) > 0 {
		if given, ok := values[0].(Options); ok {
			options, values = given, values[1:]
		}
	}
	r := c.newCall(firstWord(text), options)
	r.parts = []part{{Statement: Statement{text, values}}}
	return r
}

func (c *Client) newBatch(kind BatchKind, options Options, statements []Statement) *call {
	r := c.newCall("BEGIN", options)
	r.batch = &kind
	for _, statement := range statements {
		r.parts = append(r.parts, part{Statement: statement})
	}
	return r
}

// datacenter names the one that decides the write, if that needs Paxos.
func (r *call) datacenter() string {
	if r.time == 0 || !r.localOnly {
		return ""
	}
	return r.client.nodes.view.Load().datacenter
}

// message also returns the columns that the response may leave out.
func (r *call) message() (*api.SessionCall, *columns) {
	if r.batch != nil {
		return r.batchMessage(), nil
	}
	p, o := &r.parts[0], &r.options
	request := &api.ExecuteRequest{Keyspace: r.client.config.Keyspace, Consistency: o.Consistency, SerialConsistency: o.SerialConsistency,
		Timestamp: r.timestamp, RequestId: r.id, Attempt: r.attempt, RequestTime: r.time, Datacenter: r.datacenter(), RawValues: p.encoded,
		PageSize: o.PageSize, PagingState: o.PagingState, RowFormat: api.RowFormat_ROW_FORMAT_RAW}
	var known *columns
	if p.prepared == nil {
		request.Statement = &api.ExecuteRequest_Query{Query: p.Text}
	} else {
		known = p.prepared.result.Load()
		request.Statement = &api.ExecuteRequest_PreparedId{PreparedId: p.prepared.Id}
		request.ParametersId, request.ResultId = p.prepared.ParametersId, known.id
	}
	return &api.SessionCall{Call: &api.SessionCall_Execute{Execute: request}}, known
}

func (r *call) batchMessage() *api.SessionCall {
	request := &api.BatchRequest{Kind: *r.batch, Keyspace: r.client.config.Keyspace, Consistency: r.options.Consistency,
		SerialConsistency: r.options.SerialConsistency, Timestamp: r.timestamp, RequestId: r.id, Attempt: r.attempt, RequestTime: r.time, Datacenter: r.datacenter(),
		RowFormat: api.RowFormat_ROW_FORMAT_RAW}
	for _, p := range r.parts {
		statement := &api.BatchStatement{Statement: &api.BatchStatement_Query{Query: p.Text}, RawValues: p.encoded}
		if p.prepared != nil {
			statement.Statement, statement.ParametersId = &api.BatchStatement_PreparedId{PreparedId: p.prepared.Id}, p.prepared.ParametersId
		}
		request.Statements = append(request.Statements, statement)
	}
	return &api.SessionCall{Call: &api.SessionCall_Batch{Batch: request}}
}
