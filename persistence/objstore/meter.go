package objstore

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
)

// ErrBusy is the error of a request beyond a Meter's limit. A retry can succeed.
var ErrBusy = errors.New("too many requests wait for the object store")

// Meter is a store that counts its requests, and limits how many are in flight.
type Meter struct {
	store logview.Store
	limit int

	mu    sync.Mutex
	usage Usage
}

// Usage is what a Meter has counted.
type Usage struct {
	ByOp     [Ops]OpUsage
	InFlight int
}

// OpUsage counts the finished requests of one operation.
type OpUsage struct {
	// Errors leave out the answers that an object is missing or short.
	Requests, Errors, Bytes int64
	Time                    time.Duration
	// Failure is the error of the last request, and FailingSince the start of the first in that row.
	Failure      error
	FailingSince time.Time
}

// NewMeter measures a store. Requests beyond the limit fail at once, so that a store which hangs
// holds no more than that many callers.
func NewMeter(s logview.Store, limit int) *Meter { return &Meter{store: s, limit: limit} }

// Usage returns the counts so far.
func (m *Meter) Usage() Usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.usage
}

func (m *Meter) admit() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.usage.InFlight >= m.limit {
		return false
	}
	m.usage.InFlight++
	return true
}

func (m *Meter) measure(op Op, bytes int, request func() error) (err error) {
	if !m.admit() {
		return ErrBusy
	}
	began := time.Now()
	defer func() { m.count(op, bytes, began, err) }()
	return request()
}

func (m *Meter) count(op Op, bytes int, began time.Time, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.usage.InFlight--
	u := &m.usage.ByOp[op]
	u.Requests++
	u.Time += time.Since(began)
	if err == nil {
		u.Bytes += int64(bytes)
	}
	if !IsFailure(err) {
		u.Failure = nil
		return
	}
	if u.Failure == nil {
		u.FailingSince = began
	}
	u.Errors++
	u.Failure = err
}

// Put implements logview.Store.
func (m *Meter) Put(name string, data []byte) error {
	return m.measure(OpPut, len(data), func() error { return m.store.Put(name, data) })
}

// ReadAt implements logview.Store.
func (m *Meter) ReadAt(name string, into []byte, position int64) error {
	return m.measure(OpRead, len(into), func() error { return m.store.ReadAt(name, into, position) })
}

// Stat implements logview.Store.
func (m *Meter) Stat(name string) (o logview.Object, err error) {
	err = m.measure(OpStat, 0, func() (err error) {
		o, err = m.store.Stat(name)
		return err
	})
	return o, err
}

// List implements logview.Store. An error of each is no failure of the store.
func (m *Meter) List(prefix string, each func(logview.Object) error) error {
	var stopped error
	err := m.measure(OpList, 0, func() error {
		err := m.store.List(prefix, func(o logview.Object) error {
			stopped = each(o)
			return stopped
		})
		if stopped != nil {
			return nil
		}
		return err
	})
	if stopped != nil {
		return stopped
	}
	return err
}

// Delete implements logview.Store.
func (m *Meter) Delete(name string) error {
	return m.measure(OpDelete, 0, func() error { return m.store.Delete(name) })
}

// Failing returns the operation that has been failing for the longest time. Its Failure is nil if
// the last request of each has succeeded.
func (u Usage) Failing() (longest OpUsage) {
	for _, op := range u.ByOp {
		if op.Failure != nil && (longest.Failure == nil || op.FailingSince.Before(longest.FailingSince)) {
			longest = op
		}
	}
	return longest
}
