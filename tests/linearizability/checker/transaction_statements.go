package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

// This mutant is in the schema, and runs on tholosd: the table that should be 'full' does not order ordinary reads.
const mixedReads = "mixed_reads"

func transactionSchema(mutant string) []string {
	mode := "full"
	if mutant == mixedReads {
		mode = mixedReads
	}
	return []string{
		"CREATE KEYSPACE IF NOT EXISTS other WITH " + replication(3),
		"CREATE TABLE IF NOT EXISTS linear.even (p int PRIMARY KEY, v bigint)",
		"CREATE TABLE IF NOT EXISTS linear.odd (p int PRIMARY KEY, v bigint)",
		"CREATE TABLE IF NOT EXISTS other.odd (p int PRIMARY KEY, v bigint)",
		"CREATE TABLE IF NOT EXISTS linear.ordered (p int PRIMARY KEY, v bigint) WITH transactional_mode = '" + mode + "'",
	}
}

// A layout says which tables have the keys of a group.
type layout int

const (
	twoTables layout = iota
	twoKeyspaces
	fullTable // Only these groups get ordinary reads.
	layoutCount
)

func (g *group) layout() layout { return layout(g.number) % layoutCount }

func (g *group) locate(key int) (table string, partitionKey int) {
	partitionKey = g.number*groupSize + key
	switch {
	case g.layout() == fullTable:
		return "linear.ordered", partitionKey
	case key%2 == 0:
		return "linear.even", partitionKey
	case g.layout() == twoTables:
		return "linear.odd", partitionKey
	}
	return "other.odd", partitionKey
}

func (c condition) text() string {
	if c.expected == absent {
		return fmt.Sprintf("k%d.v IS NULL", c.key)
	}
	return fmt.Sprintf("k%d.v = %d", c.key, c.expected)
}

func (a assignment) text(g *group) string {
	table, p := g.locate(a.key)
	switch {
	case a.source != noSource:
		return fmt.Sprintf("UPDATE %s SET v = k%d.v + %d WHERE p = %d;", table, a.source, a.value, p)
	case a.value == absent:
		return fmt.Sprintf("DELETE FROM %s WHERE p = %d;", table, p)
	}
	return fmt.Sprintf("INSERT INTO %s (p, v) VALUES (%d, %d);", table, p, a.value)
}

// text uses literals, because gocql does not prepare BEGIN TRANSACTION.
func (t transaction) text(g *group) string {
	var parts, references, conditions []string
	for _, key := range t.reads {
		table, p := g.locate(key)
		parts = append(parts, fmt.Sprintf("LET k%d = (SELECT v FROM %s WHERE p = %d);", key, table, p))
		references = append(references, fmt.Sprintf("k%d.v", key))
	}
	if len(references) > 0 {
		parts = append(parts, "SELECT "+strings.Join(references, ", ")+";")
	}
	for _, each := range t.conditions {
		conditions = append(conditions, each.text())
	}
	if len(conditions) > 0 {
		parts = append(parts, "IF "+strings.Join(conditions, " AND ")+" THEN")
	}
	for _, each := range t.writes {
		parts = append(parts, each.text(g))
	}
	if len(conditions) > 0 {
		parts = append(parts, "END IF")
	}
	return "BEGIN TRANSACTION " + strings.Join(parts, " ") + " COMMIT TRANSACTION"
}

func (t transaction) send(session *gocql.Session, g *group, commit gocql.Consistency) (result transactionResult, err error) {
	switch t.kind {
	case singleKeyRead:
		return t.sendRead(session, g, gocql.Serial)
	case ordinaryRead:
		return t.sendRead(session, g, gocql.One)
	case ordinaryReadWithIn:
		return t.sendReadWithIn(session, g)
	case singleKeyLWT:
		return t.sendLWT(session, g, commit)
	}
	row, err := onlyRow(session.Query(t.text(g)).Consistency(commit))
	if len(t.writes) > 0 && row["[applied]"] != true {
		result.outcome = notApplied
	}
	for _, key := range t.reads {
		result.seen[key], _ = row[fmt.Sprintf("k%d.v", key)].(int64)
	}
	return result, err
}

func (t transaction) sendRead(session *gocql.Session, g *group, level gocql.Consistency) (result transactionResult, err error) {
	key := t.reads[0]
	table, p := g.locate(key)
	err = session.Query("SELECT v FROM "+table+" WHERE p = ?", p).Consistency(level).Scan(&result.seen[key])
	if errors.Is(err, gocql.ErrNotFound) {
		return result, nil
	}
	return result, err
}

// sendReadWithIn requires that all keys are in one table.
func (t transaction) sendReadWithIn(session *gocql.Session, g *group) (result transactionResult, err error) {
	var table string
	partitionKeys := make([]int, len(t.reads))
	for i, key := range t.reads {
		table, partitionKeys[i] = g.locate(key)
	}
	rows := session.Query("SELECT p, v FROM "+table+" WHERE p IN ?", partitionKeys).Consistency(gocql.One).Iter()
	var p, v int64
	for rows.Scan(&p, &v) {
		result.seen[p%groupSize] = v
	}
	return result, rows.Close()
}

func (t transaction) sendLWT(session *gocql.Session, g *group, commit gocql.Consistency) (result transactionResult, err error) {
	key, expected := t.conditions[0].key, t.conditions[0].expected
	table, p := g.locate(key)
	var bound any
	if expected != absent {
		bound = expected
	}
	row, err := onlyRow(session.Query("UPDATE "+table+" SET v = ? WHERE p = ? IF v = ?", t.writes[0].value, p, bound).
		Consistency(commit))
	result.seen[key] = expected
	if row["[applied]"] != true {
		result.outcome = notApplied
		result.seen[key], _ = row["v"].(int64)
	}
	return result, err
}

func onlyRow(query *gocql.Query) (map[string]any, error) {
	iterator := query.NoSkipMetadata().Iter()
	found, err := iterator.SliceMap()
	if err = cmp.Or(iterator.Close(), err); err != nil {
		return nil, err
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("%d rows instead of one: %w", len(found), errWrongRow)
	}
	return found[0], nil
}
