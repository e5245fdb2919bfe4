// Scenarios of columns that come and go while a prepared statement asks for all of them.
package main

import (
	"errors"
	"fmt"
	"sync/atomic"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// By another session, and what is asked for is everything.
func rePreparedAfterASchemaChange() error {
	steps := []struct {
		changes []string
		want    map[string]any
	}{
		{[]string{"INSERT INTO grown (k, v) VALUES (1, 2)"}, map[string]any{"k": 1, "v": 2}},
		{[]string{"ALTER TABLE grown ADD early int"}, map[string]any{"k": 1, "v": 2, "early": 0}},
		{[]string{"ALTER TABLE grown DROP early"}, map[string]any{"k": 1, "v": 2}},
		{[]string{"ALTER TABLE grown ADD added text", "UPDATE grown SET added = 'new' WHERE k = 1"},
			map[string]any{"k": 1, "v": 2, "added": "new"}},
		{[]string{"ALTER TABLE grown DROP v"}, map[string]any{"k": 1, "added": "new"}},
	}
	for _, version := range []int{4, 5} {
		if err := with(version, keyspace, func(session *gocql.Session) error {
			return with(version, keyspace, func(other *gocql.Session) error {
				if err := freshTable(session, "grown", "k int PRIMARY KEY, v int"); err != nil {
					return err
				}
				for _, step := range steps {
					if err := run(other, step.changes...); err != nil {
						return err
					}
					for range 6 {
						row := map[string]any{}
						if err := session.Query("SELECT * FROM grown WHERE k = ?", 1).MapScan(row); err != nil {
							return err
						}
						if err := expectEqual(row, step.want, fmt.Sprintf("row, v%d", version)); err != nil {
							return err
						}
					}
				}
				return nil
			})
		}); err != nil {
			return err
		}
	}
	return nil
}

// A column comes and goes, before another one by its name, while many ask for everything: no value is taken for another's.
func columnsChangeUnderLoad() error {
	for _, version := range []int{4, 5} {
		if err := with(version, keyspace, func(session *gocql.Session) error {
			if err := freshTable(session, "moving", "k int PRIMARY KEY, v int"); err != nil {
				return err
			}
			if err := run(session, "INSERT INTO moving (k, v) VALUES (1, 2)"); err != nil {
				return err
			}
			var stop atomic.Bool
			failed := make(chan error, 1)
			go func() {
				failed <- inFlight(32, 32, func(int) error {
					for !stop.Load() {
						row := map[string]any{}
						if err := session.Query("SELECT * FROM moving WHERE k = ?", 1).MapScan(row); err != nil {
							return err
						}
						if row["k"] != 1 || row["v"] != 2 {
							return fmt.Errorf("a row of %v", row)
						}
					}
					return nil
				})
			}()
			var changed error
			for i := 0; i < 10 && changed == nil; i++ {
				changed = run(session, "ALTER TABLE moving ADD early int", "ALTER TABLE moving DROP early")
			}
			stop.Store(true)
			return errors.Join(<-failed, changed)
		}); err != nil {
			return fmt.Errorf("v%d: %w", version, err)
		}
	}
	return nil
}
