// Package read reads a topic for the console: in both directions, across partitions, and within
// limits that all readers of the process share. It sends plain fetches, so it joins no group and
// commits nothing.
//
// A page does not shift when new records arrive. Unreadable partitions and batches are reported.
// Tiered records are read like any others, but the console gives up on a partition after 12 empty
// responses, about 6 seconds.
package read

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

const (
	// fetchBytes is the size of the response that a fetch asks for.
	fetchBytes = 4 << 20
	// usualBytesMax limits a response, and a batch after decompression.
	usualBytesMax = 12 << 20

	// timeSlice is how long a reader works before it lets others have their turn.
	timeSlice = 200 * time.Millisecond
	// nodeTimeout is how long a node may take to list offsets, and fetchTimeout to send records.
	nodeTimeout  = 2 * time.Second
	fetchTimeout = 8 * time.Second

	// waitMax is how long a page waits for a resource. It leaves the page time for its fetch.
	waitMax = 6 * time.Second

	// readersMax limits the open topics, and userReadersMax those of one user.
	readersMax     = 48
	userReadersMax = 16
)

// ErrBusy is the error of [Open] while too many topics are open.
var ErrBusy = errors.New("too many searches and live tails are running")

// ErrWaited is the error for a reader whose time has run out while others had a resource.
var ErrWaited = errors.New("other readers use the console's memory or processor")

// Limits bound the memory and the processor time of all readers together. Users take turns, however
// many readers each has.
type Limits struct {
	// gates has a slot for each holder of a resource.
	gates [resources]chan struct{}
	// waiting counts the readers that wait for each.
	waiting [resources]atomic.Int32
	// largeBytesMax replaces usualBytesMax for the one reader at a time that needs more.
	largeBytesMax int

	mu      sync.Mutex
	readers int
	users   map[string]*user
}

type resource int

// A reader acquires at most one of the two kinds of memory, and then the processor.
const (
	usualMemory resource = iota
	largeMemory
	processor
	resources
)

// user is a principal with open topics.
type user struct {
	readers int
	// turns admit one reader of the user at a time to the queue of a gate.
	turns [resources]chan struct{}
}

// NewLimits returns limits that leave half of the cores to the rest of the process.
func NewLimits() *Limits {
	cores := min(max(runtime.GOMAXPROCS(0)/2, 1), 4)
	usual := int(shares.ConsoleFetches.Of(memory.Limit()) / (2 * usualBytesMax))
	return &Limits{gates: newSlots(usual, 1, cores), users: map[string]*user{},
		largeBytesMax: int(shares.ConsoleBatch.Of(memory.Limit()))}
}

func newSlots(usual, large, cores int) [resources]chan struct{} {
	return [...]chan struct{}{make(chan struct{}, usual), make(chan struct{}, large), make(chan struct{}, cores)}
}

func (l *Limits) admit(principal string) (*user, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.users[principal]
	if u == nil {
		u = &user{turns: newSlots(1, 1, 1)}
	}
	if l.readers >= readersMax || u.readers >= userReadersMax {
		return nil, ErrBusy
	}
	l.users[principal] = u
	l.readers++
	u.readers++
	return u, nil
}

func (l *Limits) leave(principal string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readers--
	l.users[principal].readers--
	if l.users[principal].readers == 0 {
		delete(l.users, principal)
	}
}

// acquire waits for a resource. Channels serve their waiters in order.
func (l *Limits) acquire(ctx context.Context, u *user, r resource) (release func(), err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if _, isPage := ctx.Deadline(); isPage {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, waitMax)
		defer cancel()
	}
	l.waiting[r].Add(1)
	defer l.waiting[r].Add(-1)
	select {
	case u.turns[r] <- struct{}{}:
		defer func() { <-u.turns[r] }()
	case <-ctx.Done():
		return nil, waitError(ctx)
	}
	select {
	case l.gates[r] <- struct{}{}:
		return sync.OnceFunc(func() { <-l.gates[r] }), nil
	case <-ctx.Done():
		return nil, waitError(ctx)
	}
}

func waitError(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return ErrWaited
	}
	return ctx.Err()
}

// Work runs a costly function as one of the topic's turns on the processor.
func (t *Topic) Work(ctx context.Context, work func() error) error {
	release, err := t.limits.acquire(ctx, t.user, processor)
	if err != nil {
		return err
	}
	defer release()
	return work()
}
