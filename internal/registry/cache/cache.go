// Package cache keeps the results of requests within a limit.
package cache

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"
)

// failuresMax limits the errors in a cache. They displace no values.
const failuresMax = 1024

// Cache keeps values until it needs the room, and errors for a time. Concurrent misses of one key
// share one load.
type Cache[K comparable, V any] struct {
	// Limit is the largest sum of the values' weights. One value is kept whatever its weight.
	Limit int
	// Weight is 1 for each value if it is nil.
	Weight func(V) int
	// ErrorAge returns how long an error is kept.
	ErrorAge func(error) time.Duration
	// Removed, unless it is nil, gets each value that leaves the cache. It must not use the cache.
	Removed func(V)

	mu       sync.RWMutex
	values   map[K]V
	weight   int
	failures map[K]failure
	running  map[K]*loading[V]
}

type failure struct {
	err   error
	until time.Time
}

// Peek returns a value if the cache has it.
func (c *Cache[K, V]) Peek(key K) (V, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	value, ok := c.values[key]
	return value, ok
}

// All returns a copy of the values.
func (c *Cache[K, V]) All() map[K]V {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.values)
}

// Put sets the value of a key.
func (c *Cache[K, V]) Put(key K, value V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.add(key, value)
}

// Forget removes the value of a key.
func (c *Cache[K, V]) Forget(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(key)
}

// Get returns the value of a key, from load if the cache lacks it. ctx limits only the wait: load
// runs in a goroutine of its own. If it fails because a context has ended, one of the other callers
// loads again.
func (c *Cache[K, V]) Get(ctx context.Context, key K, load func() (V, error)) (V, error) {
	for {
		l, own := c.start(key, load)
		if l.done != nil {
			select {
			case <-l.done:
			case <-ctx.Done():
				return *new(V), ctx.Err()
			}
		}
		if own || !ofContext(l.err) {
			return l.value, l.err
		}
	}
}

// loading is the result of a load.
type loading[V any] struct {
	// done is closed when the other fields are set. It is nil for a result from the cache.
	done  chan struct{}
	value V
	err   error
}

// start returns the result for a key. own is true if it has called load.
func (c *Cache[K, V]) start(key K, load func() (V, error)) (l *loading[V], own bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if value, ok := c.values[key]; ok {
		return &loading[V]{value: value}, false
	}
	if failed := c.failures[key]; time.Now().Before(failed.until) {
		return &loading[V]{err: failed.err}, false
	}
	if l := c.running[key]; l != nil {
		return l, false
	}
	if c.running == nil {
		c.failures = map[K]failure{}
		c.running = map[K]*loading[V]{}
	}
	l = &loading[V]{done: make(chan struct{})}
	c.running[key] = l
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				l.err = fmt.Errorf("panic: %v", cause)
			}
			c.finish(key, l)
		}()
		l.value, l.err = load()
	}()
	return l, true
}

func (c *Cache[K, V]) finish(key K, l *loading[V]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(l.done)
	delete(c.running, key)
	delete(c.failures, key)
	switch {
	case l.err == nil:
		c.add(key, l.value)
	case !ofContext(l.err):
		if len(c.failures) >= failuresMax {
			clear(c.failures)
		}
		c.failures[key] = failure{l.err, time.Now().Add(c.ErrorAge(l.err))}
	}
}

func ofContext(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// add drops values at random to make room, so that a hit need not write.
func (c *Cache[K, V]) add(key K, value V) {
	if c.values == nil {
		c.values = map[K]V{}
	}
	c.remove(key)
	delete(c.failures, key)
	c.weight += c.weightOf(value)
	for other := range c.values {
		if c.weight <= c.Limit {
			break
		}
		c.remove(other)
	}
	c.values[key] = value
}

func (c *Cache[K, V]) remove(key K) {
	value, ok := c.values[key]
	if !ok {
		return
	}
	c.weight -= c.weightOf(value)
	delete(c.values, key)
	if c.Removed != nil {
		c.Removed(value)
	}
}

func (c *Cache[K, V]) weightOf(value V) int {
	if c.Weight == nil {
		return 1
	}
	return c.Weight(value)
}
