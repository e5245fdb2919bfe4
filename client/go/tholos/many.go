package tholos

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"
)

const failuresMax = 100 // After so many, no further row is sent.

// ManyOptions apply to each row of ExecMany.
type ManyOptions struct {
	Options
	Concurrency int // 64
}

// FailedRow is a row that ExecMany could not write.
type FailedRow struct {
	Number int   // among the rows, from 0
	Values []any // What they point to is not copied.
	Err    error
}

// FailedRowsError says that of the first Tried rows all but the Failures were written. No later row was sent.
type FailedRowsError struct {
	Failures []FailedRow // in their order; never empty
	Tried    int
}

func (e *FailedRowsError) Error() string {
	return fmt.Sprintf("tholos: %d of %d rows failed. Row %d: %v", len(e.Failures), e.Tried, e.Failures[0].Number, e.Failures[0].Err)
}

// Unwrap returns the error of the first row that failed.
func (e *FailedRowsError) Unwrap() error { return e.Failures[0].Err }

// ExecMany runs a write once for each row of values, some at a time. A row whose condition is false has failed. The sequence may reuse
// its slice and its buffers, because each row is encoded before the next is taken. If rows have failed, the error is a *FailedRowsError.
func (c *Client) ExecMany(ctx context.Context, options ManyOptions, text string, rows iter.Seq[[]any]) error {
	word := firstWord(text)
	if !slices.Contains([]string{"INSERT", "UPDATE", "DELETE", "BEGIN"}, word) || options.Concurrency < 0 || options.RequestID != [16]byte{} {
		return errorf(codes.InvalidArgument, "ExecMany takes a write, a Concurrency that is not negative, and no RequestID")
	}
	var (
		result  FailedRowsError
		mutex   sync.Mutex
		running sync.WaitGroup
	)
	slots := make(chan struct{}, cmp.Or(options.Concurrency, 64))
	for values := range rows {
		slots <- struct{}{}
		r, row := c.newCall(word, options.Options), FailedRow{Number: result.Tried, Values: slices.Clone(values)}
		r.parts = []part{{Statement: Statement{text, row.Values}}}
		result.Tried++
		ended := ctx.Err() != nil // Then this row fails, and tells why the others were not sent.
		write := func() {
			defer func() { <-slots }()
			if row.Err = writeRow(ctx, r); row.Err != nil {
				mutex.Lock()
				defer mutex.Unlock()
				result.Failures = append(result.Failures, row)
			}
		}
		r.deadline = c.deadline(ctx)
		if r.frozen = r.bind(ctx, nil, false) == nil; r.frozen {
			running.Go(write)
		} else {
			write() // It retries, and may still need the values.
		}
		mutex.Lock()
		ended = ended || len(result.Failures) >= failuresMax
		mutex.Unlock()
		if ended {
			break
		}
	}
	running.Wait()
	if len(result.Failures) == 0 {
		return nil
	}
	slices.SortFunc(result.Failures, func(a, b FailedRow) int { return a.Number - b.Number })
	return &result
}

func writeRow(ctx context.Context, r *call) error {
	rows := newRows(ctx, r)
	if names := rows.Columns(); len(names) == 0 || names[0] != "[applied]" {
		return rows.Err()
	}
	applied, err := rows.First().Applied()
	if err == nil && !applied {
		return errorf(codes.FailedPrecondition, "the condition does not hold")
	}
	return err
}
