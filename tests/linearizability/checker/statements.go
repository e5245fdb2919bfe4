package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
)

const (
	createTable = "CREATE TABLE IF NOT EXISTS linear.rows (p int, c int, v bigint, l list<bigint>, PRIMARY KEY (p, c))"
	// A node reads this many rows at a time for a filter. It is also the page size of the clients.
	rowsPerStep = 1000
	// A large partition has this many rows without a value between the two rows of the model.
	fillerRows     = rowsPerStep + fillerPerBatch
	fillerPerBatch = 100
)

var clusteringKeys = [rowCount]int{0, fillerRows + 1}

var (
	// Only a single page is one state of the partition.
	errSeveralPages = errors.New("the read returned a paging state")
	errWrongRow     = errors.New("the result has a row that the statement does not select")
)

// fill makes a partition large. The model does not see filler rows, so a batch may arrive twice or late.
func fill(session *gocql.Session, key int) error {
	for first := 1; first <= fillerRows; first += fillerPerBatch {
		batch := session.Batch(gocql.UnloggedBatch)
		for i := range fillerPerBatch {
			batch.Query("INSERT INTO linear.rows (p, c) VALUES (?, ?)", key, first+i)
		}
		if err := batch.Exec(); err != nil {
			return err
		}
	}
	return nil
}

func send(session *gocql.Session, key int, asked request) (response, error) {
	switch asked.kind {
	case plainRead:
		return readRows(session.Query("SELECT c, v, l FROM linear.rows WHERE p = ?", key))
	case filteredRead:
		return readRows(session.Query("SELECT c, v, l FROM linear.rows WHERE p = ? AND v > 0 ALLOW FILTERING", key))
	case aggregateRead:
		return readAggregates(session.Query("SELECT count(v), sum(v), max(v) FROM linear.rows WHERE p = ?", key))
	}
	return writeRows(session, key, asked)
}

// readPage runs a query at SERIAL, and passes its only page to `scan`.
func readPage(query *gocql.Query, scan func(*gocql.Iter) error) error {
	iterator := query.Consistency(gocql.Serial).PageSize(rowsPerStep).PageState(nil).Iter()
	err := errSeveralPages
	if len(iterator.PageState()) == 0 {
		err = scan(iterator)
	}
	return cmp.Or(iterator.Close(), err)
}

func readRows(query *gocql.Query) (answer response, err error) {
	err = readPage(query, func(page *gocql.Iter) error {
		var clustering int
		var value int64
		var elements []int64
		for page.Scan(&clustering, &value, &elements) {
			row := slices.Index(clusteringKeys[:], clustering)
			if row < 0 {
				return errWrongRow
			}
			answer.seen[row].value = value
			for _, element := range elements {
				answer.seen[row].list = answer.seen[row].list.with(element)
			}
		}
		return nil
	})
	return answer, err
}

func readAggregates(query *gocql.Query) (answer response, err error) {
	err = readPage(query, func(page *gocql.Iter) error {
		page.Scan(&answer.totals.count, &answer.totals.sum, &answer.totals.max)
		return nil
	})
	return answer, err
}

func (c change) statement(key, ttlSeconds int) (text string, values []any) {
	const update = "UPDATE linear.rows USING TTL ? SET v = ?, l = l + ? WHERE p = ? AND c = ?"
	clustering, element := clusteringKeys[c.row], []int64{c.next}
	switch {
	case c.expected == absent:
		return "INSERT INTO linear.rows (p, c, v, l) VALUES (?, ?, ?, ?) IF NOT EXISTS USING TTL ?",
			[]any{key, clustering, c.next, element, ttlSeconds}
	case c.expected == anyValue:
		return update + " IF EXISTS", []any{ttlSeconds, c.next, element, key, clustering}
	case c.next == absent:
		return "DELETE FROM linear.rows WHERE p = ? AND c = ? IF v = ?", []any{key, clustering, c.expected}
	}
	return update + " IF v = ?", []any{ttlSeconds, c.next, element, key, clustering, c.expected}
}

func writeQuery(session *gocql.Session, key int, asked request) *gocql.Query {
	var texts []string
	var values []any
	for _, each := range asked.changes {
		text, bound := each.statement(key, asked.ttlSeconds)
		texts, values = append(texts, text), append(values, bound...)
	}
	if len(texts) == 1 {
		return session.Query(texts[0], values...)
	}
	return session.Query(fmt.Sprintf("BEGIN BATCH %s; APPLY BATCH", strings.Join(texts, "; ")), values...)
}

func writeRows(session *gocql.Session, key int, asked request) (response, error) {
	// The columns of the result depend on the outcome, so the driver must not use the prepared ones.
	iterator := writeQuery(session, key, asked).Consistency(asked.commit).NoSkipMetadata().Iter()
	result, err := iterator.SliceMap()
	answer := response{outcome: notApplied}
	for _, found := range result {
		if found["[applied]"] == true {
			answer.outcome = applied
		}
		row := asked.changes[0].row
		if clustering, named := found["c"].(int); named {
			row = slices.Index(clusteringKeys[:], clustering)
		}
		if row < 0 {
			err = errWrongRow
			break
		}
		answer.seen[row].value, _ = found["v"].(int64)
	}
	return answer, cmp.Or(iterator.Close(), err)
}
