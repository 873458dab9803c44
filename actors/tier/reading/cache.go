package reading

import (
	"container/list"
	"io"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// itemOverhead is about the memory of an item without its value.
const itemOverhead = 320

type kind int8

const (
	kindManifest kind = iota
	kindPage
	kindIndex
	kindBlock
	kindSearch
)

// key names the result of a download. Objects never change, so a value stays true.
type key struct {
	kind    kind
	section logview.Section
	// The rest is set for a search.
	start, millis int64
	largest       bool
}

// item is the result of a download.
type item struct {
	key   key
	value any
	bytes int64
	err   error
	// retryAt is when err is forgotten.
	retryAt time.Time
	// ofRun is set for one of several blocks of a download. Its err may be that of another.
	ofRun bool
	// isUnconfirmed is set for damage that only a probe or a read ahead has met. A replica may have
	// uploaded the object again and deleted its own copy since, so no client gets this error.
	isUnconfirmed bool
}

// memory returns the bytes of a block. It is the zero Slice for other items.
func (it *item) memory() logview.Slice {
	file, _ := it.value.(io.ReaderAt)
	return logview.Slice{File: file}
}

// needsOwnDownload reports whether only a new download of the item alone shows if w can read it.
func (it *item) needsOwnDownload(w waiter) bool {
	return (it.ofRun && it.err != nil) || (it.isUnconfirmed && w.isOfClient())
}

// cache has the items that were used last, and holds their memory.
type cache struct {
	items map[key]*list.Element
	order list.List // of *item, the last used first
	bytes int64
}

func (c *cache) get(k key, now time.Time) *item {
	e := c.items[k]
	if e == nil {
		return nil
	}
	it := e.Value.(*item)
	if it.err != nil && !now.Before(it.retryAt) {
		c.remove(e)
		return nil
	}
	c.order.MoveToFront(e)
	return it
}

// add adds or replaces an item, unless it exceeds the limit alone.
func (c *cache) add(it *item, limit int64) {
	if e := c.items[it.key]; e != nil {
		c.remove(e)
	}
	if it.bytes > limit {
		return
	}
	c.shrink(limit - it.bytes)
	c.items[it.key] = c.order.PushFront(it)
	c.bytes += it.bytes
	it.memory().Hold()
}

func (c *cache) shrink(limit int64) {
	for c.bytes > max(limit, 0) {
		c.remove(c.order.Back())
	}
}

func (c *cache) remove(e *list.Element) {
	it := c.order.Remove(e).(*item)
	delete(c.items, it.key)
	c.bytes -= it.bytes
	it.memory().Release()
}
