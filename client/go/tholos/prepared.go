package tholos

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	api "tholos.invalid/tholos.git/client/go/tholosv1"
)

const preparedMax = 1024

// columns are those of a result, or the markers of a statement.
type columns struct {
	id               []byte
	names, typeNames []string
	types            []*api.Type
}

func columnsOf(all []*api.Column, id []byte) *columns {
	c := &columns{id: id}
	for _, each := range all {
		of := each.Parametrised
		if of == nil {
			of = &api.Type{Id: each.Type}
		}
		c.names, c.typeNames, c.types = append(c.names, each.Name), append(c.typeNames, each.TypeName), append(c.types, of)
	}
	return c
}

func (c *columns) encode(values []any) (out []byte, err error) {
	if named, ok := values[0].(Named); ok && len(values) == 1 {
		if values, err = c.inOrder(named); err != nil {
			return nil, err
		}
	} else if fields, ok := values[0].(Fields); ok && len(values) == 1 {
		if values, err = fields.inOrder(c.names); err != nil {
			return nil, err
		}
	}
	if len(values) != len(c.types) {
		return nil, fmt.Errorf("the statement takes %d values, %d given", len(c.types), len(values))
	}
	out = make([]byte, 0, 128)
	for i, value := range values {
		if out, err = appendBound(out, c.types[i], value); err != nil {
			return nil, fmt.Errorf("bind marker %d (%s %s): %w", i+1, c.names[i], c.typeNames[i], err)
		}
	}
	return out, nil
}

func (c *columns) inOrder(named Named) (values []any, err error) {
	for name := range named {
		if !slices.Contains(c.names, name) {
			return nil, fmt.Errorf("the statement has no marker %s", name)
		}
	}
	for _, name := range c.names {
		value, ok := named[name]
		if !ok {
			return nil, fmt.Errorf("the marker %s has no value", name)
		}
		values = append(values, value)
	}
	return values, nil
}

type prepared struct {
	*api.PrepareResponse
	markers *columns
	result  atomic.Pointer[columns]
}

// A full cache drops a random statement.
type preparedCache struct {
	mutex     sync.RWMutex
	byText    map[string]*prepared
	preparing map[preparingKey]*preparing
}

type preparingKey struct {
	link *link // nil: any
	text string
}

type preparing struct {
	done     chan struct{} // The others are set before it is closed.
	prepared *prepared
	failure  Error
}

// The first to join prepares the statement, and calls end.
func (c *preparedCache) join(key preparingKey) (_ *preparing, isFirst bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.preparing == nil {
		c.preparing = map[preparingKey]*preparing{}
	}
	if isFirst = c.preparing[key] == nil; isFirst {
		c.preparing[key] = &preparing{done: make(chan struct{})}
	}
	return c.preparing[key], isFirst
}

func (c *preparedCache) end(key preparingKey) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	close(c.preparing[key].done)
	delete(c.preparing, key)
}

func (c *preparedCache) find(text string) *prepared {
	c.mutex.RLock()
	defer c.mutex.RUnlock()
	return c.byText[text]
}

func (c *preparedCache) put(text string, response *api.PrepareResponse) *prepared {
	p := &prepared{PrepareResponse: response, markers: columnsOf(response.Parameters, nil)}
	p.result.Store(columnsOf(response.ResultColumns, response.ResultId))
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for other := range c.byText {
		if len(c.byText) < preparedMax {
			break
		}
		delete(c.byText, other)
	}
	if c.byText == nil {
		c.byText = map[string]*prepared{}
	}
	c.byText[text] = p
	return p
}
