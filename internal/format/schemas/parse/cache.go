package parse

import (
	"container/list"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"github.com/troupe-broker/troupe/internal/format/schemas/format"
)

// Cache keeps the schemas that were parsed last, and the errors of those that could not be. It is
// safe for concurrent use. Its results do not depend on what it holds.
type Cache struct {
	bytesMax int

	mu      sync.Mutex
	entries map[digest]*list.Element
	recent  list.List // of *entry, the newest first
	bytes   int
	// lookupKeys outlives the entries, since a lookup may need the keys of many versions.
	lookupKeys map[digest]digest
}

type digest = [sha256.Size]byte

type entry struct {
	source digest
	once   sync.Once
	schema format.Schema
	err    error
	size   int // 0 until it is parsed; guarded by Cache.mu
}

const (
	entryOverhead = 256
	lookupKeySize = 128 // with the map's share
)

// NewCache returns a cache that holds about bytesMax of schemas, and half as much of lookup keys.
func NewCache(bytesMax int) *Cache { return &Cache{bytesMax: bytesMax} }

// Schema is the function Schema. Concurrent calls for one source parse it once.
func (c *Cache) Schema(source format.Source) (format.Schema, error) {
	return c.parse(digestOf(source), source)
}

// LookupKey returns a hash of the LookupKey of a schema.
func (c *Cache) LookupKey(source format.Source) ([sha256.Size]byte, error) {
	id := digestOf(source)
	c.mu.Lock()
	key, known := c.lookupKeys[id]
	c.mu.Unlock()
	if known {
		return key, nil
	}
	schema, err := c.parse(id, source)
	if err != nil {
		return key, err
	}
	key = sha256.Sum256([]byte(schema.LookupKey()))
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lookupKeys == nil || len(c.lookupKeys)*lookupKeySize > c.bytesMax/2 {
		c.lookupKeys = map[digest]digest{}
	}
	c.lookupKeys[id] = key
	return key, nil
}

func (c *Cache) parse(id digest, source format.Source) (format.Schema, error) {
	e := c.entryFor(id)
	e.once.Do(func() {
		e.schema, e.err = Schema(source)
		if e.err != nil {
			c.account(e, entryOverhead+len(e.err.Error()))
		} else {
			c.account(e, entryOverhead+e.schema.Size())
		}
	})
	return e.schema, e.err
}

func (c *Cache) entryFor(id digest) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil {
		c.entries = map[digest]*list.Element{}
	}
	element := c.entries[id]
	if element == nil {
		element = c.recent.PushFront(&entry{source: id})
		c.entries[id] = element
	}
	c.recent.MoveToFront(element)
	return element.Value.(*entry)
}

// account adds the size of a parsed entry, and drops the oldest ones beyond the limit.
func (c *Cache) account(e *entry, size int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if element := c.entries[e.source]; element == nil || element.Value != e {
		return // it was dropped meanwhile
	}
	e.size = size
	c.bytes += size
	for c.bytes > c.bytesMax && c.recent.Len() > 1 {
		oldest := c.recent.Remove(c.recent.Back()).(*entry)
		delete(c.entries, oldest.source)
		c.bytes -= oldest.size
	}
}

func digestOf(source format.Source) (sum digest) {
	h := sha256.New()
	add := func(s string) {
		h.Write(binary.AppendUvarint(nil, uint64(len(s))))
		io.WriteString(h, s)
	}
	add(fmt.Sprint(source.Type, source.Stored))
	add(source.Text)
	for _, i := range source.Imports {
		add(i.Name)
		add(i.Text)
	}
	h.Sum(sum[:0])
	return sum
}
