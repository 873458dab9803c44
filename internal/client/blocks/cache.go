package blocks

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"
)

const (
	// Interval is how long a program outside the brokers relies on a login or an answer. It leaves
	// time for the next check within the two seconds in which a block takes effect.
	Interval = time.Second
	// checkTimeout is how long brokers have for an answer. Somebody with an earlier answer
	// waits for waitMax at most.
	checkTimeout = 5 * time.Second
	waitMax      = time.Second
	// absenceMax is the time without a request after which a person's admission no longer counts.
	absenceMax = 5 * time.Minute
	// answersMax is the number of answers above which those that no longer count are dropped.
	answersMax = 1000
)

// ErrBlocked is the verdict for somebody whom the brokers have blocked.
var ErrBlocked = errors.New("the user is blocked")

var errUnanswered = errors.New("the brokers have not yet answered whether the user is blocked")

// Question asks the brokers whether somebody is blocked.
type Question func(context.Context) (bool, error)

// Cache has the last verdict for each person: nil, ErrBlocked, or why there is no answer. Only an
// answer of the brokers admits somebody. While none answers, blocked people stay blocked, and
// people who keep sending requests stay admitted. The zero Cache is empty.
type Cache struct {
	mu      sync.Mutex
	answers map[string]*answer
}

type answer struct {
	verdict error
	// asked is when the last question began. done is closed when it has ended.
	asked time.Time
	done  chan struct{}
}

// Watch follows one person's verdict in a Cache.
type Watch struct {
	Cache *Cache
	Key   string
	Ask   Question
}

// Last returns the verdict without waiting, and asks again if that is due.
func (w Watch) Last() error {
	_, verdict := w.Cache.refresh(w.Key, w.Ask)
	return verdict
}

// Await is Last, but waits for a question that is under way.
func (w Watch) Await() error {
	a, verdict := w.Cache.refresh(w.Key, w.Ask)
	patience := checkTimeout
	if isAnswer(verdict) {
		patience = waitMax
	}
	select {
	case <-a.done:
	case <-time.After(time.Until(a.asked.Add(patience))):
	}
	w.Cache.mu.Lock()
	defer w.Cache.mu.Unlock()
	return a.verdict
}

func isAnswer(verdict error) bool { return verdict == nil || verdict == ErrBlocked }

// refresh replaces an answer's question if it is old and has ended. asked and done never change.
func (c *Cache) refresh(key string, ask Question) (a *answer, verdict error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.answers[key]
	if last != nil && !last.isDue() {
		return last, last.verdict
	}
	if c.answers == nil {
		c.answers = map[string]*answer{}
	}
	if last == nil && len(c.answers) >= answersMax {
		maps.DeleteFunc(c.answers, func(_ string, a *answer) bool { return a.hasLapsed() })
	}
	a = &answer{verdict: errUnanswered, asked: time.Now(), done: make(chan struct{})}
	if last != nil && !last.hasLapsed() {
		a.verdict = last.verdict
	}
	c.answers[key] = a
	go c.update(a, ask)
	return a, a.verdict
}

func (a *answer) isDue() bool {
	select {
	case <-a.done:
		return time.Since(a.asked) >= Interval
	default:
		return false
	}
}

// hasLapsed reports whether the person has been away, and so may have been blocked unnoticed.
func (a *answer) hasLapsed() bool { return a.verdict != ErrBlocked && time.Since(a.asked) > absenceMax }

func (c *Cache) update(a *answer, ask Question) {
	defer close(a.done)
	ctx, cancel := context.WithTimeout(context.Background(), checkTimeout)
	defer cancel()
	isBlocked, err := ask(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil && isBlocked:
		a.verdict = ErrBlocked
	case err == nil, !isAnswer(a.verdict):
		a.verdict = err
	}
}
