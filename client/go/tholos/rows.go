package tholos

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"

	"google.golang.org/grpc/codes"
)

// Row is one row of a result or a change. It stays valid.
type Row struct {
	of     *columns
	values [][]byte // nil: null
	err    error
}

// Columns returns the names of the columns, which must not be changed.
func (r Row) Columns() []string {
	if r.of == nil {
		return nil
	}
	return r.of.names[:len(r.values)]
}

// Scan stores the columns through the pointers, and skips a nil one. Null becomes the zero value, so scan into a **T to tell them apart.
func (r Row) Scan(targets ...any) error {
	if r.err != nil {
		return r.err
	}
	if len(targets) != len(r.values) {
		return fmt.Errorf("tholos: the row has %d columns, %d targets given", len(r.values), len(targets))
	}
	for i, target := range targets {
		if target == nil {
			continue
		}
		pointer := reflect.ValueOf(target)
		if pointer.Kind() != reflect.Pointer || pointer.IsNil() {
			return fmt.Errorf("tholos: column %s: the target %T is nil or no pointer", r.of.names[i], target)
		}
		if err := decode(r.of.types[i], r.values[i], pointer.Elem()); err != nil {
			return fmt.Errorf("tholos: column %s %s: %w", r.of.names[i], r.of.typeNames[i], err)
		}
	}
	return nil
}

// Applied reports whether the condition of a conditional write or a transaction held.
func (r Row) Applied() (applied bool, err error) {
	if r.err == nil && (len(r.values) == 0 || r.of.names[0] != "[applied]") {
		return false, errors.New("tholos: the statement has no condition")
	}
	r.values = r.values[:min(len(r.values), 1)]
	err = r.Scan(&applied)
	return applied, err
}

// Rows is a result, which fetches its pages as they are needed. It holds no resources.
type Rows struct {
	Row               // the current one
	Warnings []string // of the current page

	ctx         context.Context
	call        *call
	page        reader
	pageColumns *columns
	order       []int // where the page has each column, if they differ from those of the first page
}

func newRows(ctx context.Context, c *call) *Rows {
	r := &Rows{ctx: ctx, call: c}
	r.err = r.fetch()
	return r
}

// Next moves to the next row. After false, check Err.
func (r *Rows) Next() bool {
	for r.err == nil && len(r.page.rest) == 0 && len(r.PagingState()) > 0 {
		r.err = r.fetch()
	}
	if r.err != nil || len(r.page.rest) == 0 {
		return false
	}
	values := r.page.values(len(r.pageColumns.types))
	r.values, r.err = values, r.page.err
	if r.order != nil {
		r.values = make([][]byte, len(r.order))
		for i, from := range r.order {
			r.values[i] = values[from]
		}
	}
	return r.err == nil
}

// Err returns the error of the statement, or of a later page.
func (r *Rows) Err() error { return r.err }

// Columns returns the names of the columns, which must not be changed.
func (r *Rows) Columns() []string {
	if r.of == nil {
		return nil
	}
	return r.of.names
}

// PagingState leads to the rows after the current page. It is empty in the last one.
func (r *Rows) PagingState() []byte { return r.call.options.PagingState }

// First returns the next row. Its Scan reports the error, or ErrNoRows.
func (r *Rows) First() Row {
	if !r.Next() && r.err == nil {
		return Row{err: ErrNoRows}
	}
	return r.Row
}

// All yields the remaining rows. After a failure it yields a last row, whose Scan also reports the error.
func (r *Rows) All() iter.Seq2[Row, error] { return r.iterate(true) }

// Page is like All, but ends with the current page.
func (r *Rows) Page() iter.Seq2[Row, error] { return r.iterate(false) }

func (r *Rows) iterate(all bool) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		for (all || len(r.page.rest) > 0) && r.Next() {
			if !yield(r.Row, nil) {
				return
			}
		}
		if r.err != nil {
			yield(Row{err: r.err}, r.err)
		}
	}
}

func (r *Rows) fetch() error {
	response, of, err := r.call.run(r.ctx)
	if err != nil {
		return err
	}
	r.page, r.pageColumns, r.order = reader{rest: response.GetRows().GetRawRows()}, of, nil
	r.Warnings, r.call.options.PagingState = response.GetWarnings(), response.GetRows().GetPagingState()
	if response.GetRows() != nil && (of == nil || len(of.names) == 0) {
		return errMalformed
	}
	if r.of == nil {
		r.of = of
	}
	if r.of == of || of == nil || slices.Equal(r.of.names, of.names) && slices.Equal(r.of.typeNames, of.typeNames) {
		return nil
	}
	for i, name := range r.of.names {
		from := slices.Index(of.names, name)
		if from < 0 || of.typeNames[from] != r.of.typeNames[i] {
			return errorf(codes.InvalidArgument, "the column %s was dropped or changed between two pages", name)
		}
		r.order = append(r.order, from)
	}
	return nil
}
