package blocks

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// Interval is how long a program outside the brokers relies on a login or an answer. It leaves
	// time for the next check within the two seconds in which a block takes effect.
	Interval = time.Second
	// checkTimeout is how long brokers have for an answer, and waitMax how long a request waits.
	checkTimeout = 5 * time.Second
	waitMax      = time.Second
	// answersMax is the number of answers above which older ones that let somebody in are dropped.
	answersMax = 1000
)

// Question asks the brokers whether somebody is blocked.
type Question func(context.Context) (bool, error)

// Cache has the last answer for each person. It stays while no broker answers, so that consoles and
// workers remain usable during an outage. The zero Cache is empty.
type Cache struct {
	mu      sync.Mutex
	answers map[string]*answer
}

type answer struct {
	isBlocked bool
	// asked is when the last question began. done is closed when it has ended.
	asked time.Time
	done  chan struct{}
}

// Watch follows one person's answer in a Cache.
type Watch struct {
	Cache *Cache
	Key   string
	Ask   Question
}

// WasBlocked returns the last answer without waiting, and asks again if that is due.
func (w Watch) WasBlocked() bool {
	isBlocked, _ := w.Cache.refresh(w.Key, w.Ask)
	return isBlocked
}

// IsBlocked is WasBlocked, but waits for a question that is under way.
func (w Watch) IsBlocked() bool {
	_, a := w.Cache.refresh(w.Key, w.Ask)
	select {
	case <-a.done:
	case <-time.After(time.Until(a.asked.Add(waitMax))):
	}
	w.Cache.mu.Lock()
	defer w.Cache.mu.Unlock()
	return a.isBlocked
}

// refresh replaces an answer's question if it is old and has ended. asked and done never change.
func (c *Cache) refresh(key string, ask Question) (isBlocked bool, a *answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.answers[key]
	if last != nil && !last.isDue() {
		return last.isBlocked, last
	}
	if c.answers == nil {
		c.answers = map[string]*answer{}
	}
	if last == nil && len(c.answers) >= answersMax {
		maps.DeleteFunc(c.answers, func(_ string, a *answer) bool { return !a.isBlocked && a.isDue() })
	}
	a = &answer{isBlocked: last != nil && last.isBlocked, asked: time.Now(), done: make(chan struct{})}
	c.answers[key] = a
	go c.update(a, ask)
	return a.isBlocked, a
}

func (a *answer) isDue() bool {
	select {
	case <-a.done:
		return time.Since(a.asked) >= Interval
	default:
		return false
	}
}

func (c *Cache) update(a *answer, ask Question) {
	defer close(a.done)
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	if isBlocked, err := ask(ctx); err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		a.isBlocked = isBlocked
	}
}
