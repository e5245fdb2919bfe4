package tholos

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// color is stored by its name.
type color int

var colors = []string{"red", "green"}

func (c color) Value() (driver.Value, error) { return colors[c], nil }

func (c *color) Scan(value any) error {
	if *c = color(slices.Index(colors, fmt.Sprint(value))); *c < 0 {
		return fmt.Errorf("no color: %v", value)
	}
	return nil
}

// lenient ignores null, as the usual UUID type does.
type lenient [16]byte

func (*lenient) Scan(any) error { return nil }

func TestNullReplacesTheValueOfAScanner(t *testing.T) {
	value := lenient{1}
	check(t, with(t).QueryRow(t.Context(), "SELECT (uuid) null FROM system.local").Scan(&value))
	same(t, value, lenient{})
}

type stamps struct{ Created time.Time }

type person struct {
	stamps
	ID       int
	FullName sql.NullString
	Likes    color `cql:"color"`
	Cached   int   `cql:"-"`
}

func TestStructsBindAndScanByName(t *testing.T) {
	db := with(t, "TABLE people (id int PRIMARY KEY, full_name text, color text, created timestamp, later int)")
	ctx, insert := t.Context(), "INSERT INTO people (color, created, id, full_name) VALUES (?, ?, ?, ?)"
	people := []person{{stamps{time.UnixMilli(5).UTC()}, 1, sql.NullString{String: "a", Valid: true}, 1, 0}, {ID: 2}}
	for _, each := range people {
		check(t, db.Exec(ctx, insert, Fields{&each}))
	}
	found, err := Collect[person](db.Query(ctx, "SELECT * FROM people WHERE id IN (1, 2)"))
	check(t, err)
	same(t, found, people)
	same(t, one[string](t, db, "SELECT color FROM people WHERE id = 1"), "green")
	fails(t, db.Exec(ctx, "UPDATE people SET later = ? WHERE id = ?", Fields{people[0]}), "no field for the marker later", false)
	_, err = Collect[person](db.Query(ctx, "SELECT id FROM people"))
	same(t, strings.Contains(fmt.Sprint(err), "field Created"), true)
	check(t, db.Exec(ctx, "UPDATE people SET color = 'blue' WHERE id = 1"))
	_, err = Collect[person](db.Query(ctx, "SELECT * FROM people"))
	same(t, strings.Contains(fmt.Sprint(err), "no color: blue"), true)
}

func TestExecManyNamesTheRowsThatFailed(t *testing.T) {
	db, insert := with(t, "TABLE many (k int PRIMARY KEY, v int)"), "INSERT INTO many (k, v) VALUES (?, ?)"
	rows := func(yield func([]any) bool) {
		row := make([]any, 2)
		for key := range 1000 {
			if row[0], row[1] = key, key; key%500 == 3 {
				row[1] = "text"
			}
			if !yield(row) {
				return
			}
		}
	}
	var failed *FailedRowsError
	same(t, errors.As(db.ExecMany(t.Context(), ManyOptions{}, insert, rows), &failed), true)
	same(t, []any{failed.Tried, len(failed.Failures), failed.Failures[1].Number, failed.Failures[1].Values}, []any{1000, 2, 503, []any{503, "text"}})
	same(t, one[int](t, db, "SELECT count(*) FROM many"), 998)
	same(t, errors.As(db.ExecMany(t.Context(), ManyOptions{Concurrency: 8}, insert+" IF NOT EXISTS", rows), &failed), true)
	same(t, failed.Tried < 120 && len(failed.Failures) == failed.Tried, true)
	fails(t, failed, "condition", false)
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	same(t, errors.Is(db.ExecMany(cancelled, ManyOptions{}, insert, rows), context.Canceled), true)
}

func TestExecManyTakesASequenceThatReusesItsStruct(t *testing.T) {
	db := with(t, "TABLE reused (k int PRIMARY KEY, v blob)")
	type entry struct {
		K int
		V []byte
	}
	check(t, db.ExecMany(t.Context(), ManyOptions{}, "INSERT INTO reused (k, v) VALUES (?, ?)", func(yield func([]any) bool) {
		for row := (entry{V: []byte{0}}); row.K < 200 && yield([]any{Fields{&row}}); row.K++ {
			row.V[0]++
		}
	}))
	found, err := Collect[*entry](db.Query(t.Context(), "SELECT * FROM reused"))
	check(t, err)
	same(t, len(found), 200)
	for _, each := range found {
		same(t, each.V, []byte{byte(each.K)})
	}
}

// calls counts what the client has sent.
func calls(db *Client) (count uint64) {
	db.nodes.mutex.Lock()
	defer db.nodes.mutex.Unlock()
	for _, n := range db.nodes.all {
		count += n.lastID.Load()
	}
	return count
}

func TestLoadIsBounded(t *testing.T) {
	with(t, "TABLE bounded (k int PRIMARY KEY)")
	db := connect(t, "THOLOS_NODE", Config{Keyspace: "go", RequestsMax: 500})
	var group sync.WaitGroup
	for key := range 5000 {
		group.Go(func() {
			if err := db.Exec(t.Context(), "INSERT INTO bounded (k) VALUES (?)", key); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	// The second node learns the statement from a prepare of its own, which late refusals may repeat.
	if sent := calls(db); sent > 5000+550 {
		t.Errorf("%d calls for 5000 writes", sent)
	}
	impossible := func() {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		same(t, db.Exec(ctx, "SELECT * FROM bounded", Options{Consistency: Three}) != nil, true)
	}
	for _, each := range []struct{ reads, callsMax uint64 }{{1, 8}, {400, 650}} {
		before := calls(db)
		for range each.reads {
			group.Go(impossible)
		}
		group.Wait()
		if sent := calls(db) - before; sent > each.callsMax {
			t.Errorf("%d calls for %d reads", sent, each.reads)
		}
	}
}

func TestATracedRequestNamesItsTableAndNode(t *testing.T) {
	with(t, "TABLE traced (k int PRIMARY KEY)")
	var summary, address string
	db := connect(t, "THOLOS_NODE", Config{Tracer: func(_ context.Context, request Traced) func(error) {
		return func(error) { summary, address = request.Summary, request.Address() }
	}})
	check(t, db.Exec(t.Context(), "select * from go.traced WHERE k = 1 -- from here"))
	same(t, summary, "SELECT go.traced")
	same(t, strings.HasSuffix(address, ":9043"), true)
}

func TestTracedTextsHaveNoLiterals(t *testing.T) {
	same(t, withoutLiterals(`/* a */SELECT "1", v2 FROM t WHERE k IN (1.5e1, 0x47, true, a4711000-0000-1000-8000-000000004711, $$a$$, 'it''s', 'open`),
		` SELECT "1", v2 FROM t WHERE k IN (?, ?, ?, ?, ?, ?, ?`)
}
