package bounded

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/internal/memory/shares"
)

const (
	// smallBytes is the memory of a response that need not queue.
	smallBytes = 64 << 10
	// turnTime is how long a consumer that exceeds the share keeps others from doing so.
	turnTime = time.Second
	// ampleShare is the share from which consumers decompress at the same time.
	ampleShare = 128 << 20
)

// process is the budget of all readers of this process.
var process = &budget{share: func() int64 { return shares.Readers.Of(memory.Limit()) }}

// budget divides the share among readers, and admits the responses of consumers in order.
//
// Consumers hold at most twice the share and one batch. A response that does not fit the share
// needs the turn, which one consumer has at a time. The turn expires, or else ten sinks whose
// database hangs would stop an eleventh that works.
type budget struct {
	share   func() int64
	readers atomic.Int64
	// decompressing is held while a batch's size is unknown, unless the share is ample. Otherwise four
	// sinks could each find room, and then each decompress 60 MiB.
	decompressing sync.Mutex

	mu       sync.Mutex
	accounts []*account
	// held is the sum of that of the accounts.
	held  int64
	queue []*waiter
	// turn is nil unless an account that was admitted beyond the share, at turnAt, still holds bytes.
	turn   *account
	turnAt time.Time
	waits  int64
}

// account has what one consumer holds. The budget's lock guards it.
type account struct {
	name string
	// held counts the records from their response until the poll after theirs.
	held int64
	// kept is what the consumer's owner keeps beyond that. It only makes the owner's fetches smaller:
	// a merge frees its records by fetching others, so it must not wait for them.
	kept int64
}

// waiter is a response that is not decoded yet.
type waiter struct {
	*account
	since time.Time
	woken chan struct{}
}

// part returns the memory of one reader.
func (b *budget) part() int64 { return min(max(b.share()/max(b.readers.Load(), 1), partMin), partMax) }

// admission is the decision about a response.
type admission int

const (
	mustWait admission = iota
	admitted
	admittedWithTurn
)

// decide takes the memory that a response is expected to need.
func (b *budget) decide(need, share int64, isFirst bool, now time.Time) admission {
	switch {
	case b.held >= 2*share:
		return mustWait
	case need <= smallBytes, isFirst && b.held+need <= share:
		return admitted
	case isFirst && (b.turn == nil || now.Sub(b.turnAt) >= turnTime):
		return admittedWithTurn
	}
	return mustWait
}

// admit returns when a response may be decoded, or ctx has ended. The caller has the lock, which is
// released during a wait.
func (b *budget) admit(ctx context.Context, a *account, need int64) {
	w := &waiter{account: a, since: time.Now(), woken: make(chan struct{}, 1)}
	b.queue = append(b.queue, w)
	defer func() {
		b.queue = slices.DeleteFunc(b.queue, func(other *waiter) bool { return other == w })
		b.wake()
	}()
	for attempt := 0; ctx.Err() == nil; attempt++ {
		switch b.decide(need, b.share(), b.queue[0] == w, time.Now()) {
		case admittedWithTurn:
			b.turn = a
			b.turnAt = time.Now()
			return
		case admitted:
			return
		}
		if attempt == 0 {
			b.waits++
		}
		b.mu.Unlock()
		select {
		case <-w.woken:
		case <-time.After(turnTime / 4):
		case <-ctx.Done():
		}
		b.mu.Lock()
	}
}

func (b *budget) wake() {
	if len(b.queue) > 0 {
		delay.Wake(b.queue[0].woken)
	}
}

// setHeld sets what an account holds. The caller has the lock.
func (b *budget) setHeld(a *account, held int64) {
	isLess := held < a.held
	b.held += held - a.held
	a.held = held
	if held == 0 && b.turn == a {
		b.turn = nil
	}
	if isLess {
		b.wake()
	}
}

// Use reports what the consumers of the process hold.
func Use() shares.Use { return process.use() }

func (b *budget) use() shares.Use {
	b.mu.Lock()
	defer b.mu.Unlock()
	use := shares.Use{Share: shares.Readers, BytesMax: b.share(), Waits: b.waits}
	byName := map[string]int64{}
	for _, a := range b.accounts {
		if bytes := a.held + a.kept; bytes > 0 {
			byName[a.name] += bytes
			use.Bytes += bytes
		}
	}
	use.Holders = shares.Largest(shares.Reader, byName)
	return use
}
