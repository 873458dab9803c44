package console

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"sync"
	"time"
)

// An address may fail a few times at once, and then once in an interval. The limit for one user at
// that address is lower, so that people behind a proxy do not lock each other out. No limit is for
// a user alone, with which anybody could lock that user out.
const (
	addressFailures, addressInterval = 60, time.Second
	userFailures, userInterval       = 5, 12 * time.Second
	// debtsMax is how many addresses and users are remembered.
	debtsMax = 10_000
)

// throttle limits failed logins.
type throttle struct {
	mu sync.Mutex
	// debts has the time at which the failures of each are forgotten.
	debts map[debtor]time.Time
	seed  maphash.Seed
}

// debtor is an address, with the hash of a user's name or with 0.
type debtor struct {
	network string
	user    uint64
}

// networkOf returns an address, or the network of an IPv6 address, which one machine can have.
func networkOf(address netip.Addr) string {
	if address.Is6() {
		return netip.PrefixFrom(address, 64).Masked().String()
	}
	return address.String()
}

// charge counts an attempt as a failure, unless it is not allowed. refund undoes that.
func (t *throttle) charge(network, user string, now time.Time) (refund func(), allowed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.debts == nil {
		t.debts = map[debtor]time.Time{}
		t.seed = maphash.MakeSeed()
	}
	all, one := debtor{network, 0}, debtor{network, maphash.String(t.seed, user) | 1}
	allDebt, oneDebt := max(t.debts[all].Sub(now), 0)+addressInterval, max(t.debts[one].Sub(now), 0)+userInterval
	if allDebt > addressFailures*addressInterval || oneDebt > userFailures*userInterval {
		return nil, false
	}
	t.makeRoom(now)
	t.debts[all] = now.Add(allDebt)
	t.debts[one] = now.Add(oneDebt)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.debts[all] = t.debts[all].Add(-addressInterval)
		t.debts[one] = t.debts[one].Add(-userInterval)
	}, true
}

// makeRoom forgets the smallest debts of a full table.
func (t *throttle) makeRoom(now time.Time) {
	for until := now; len(t.debts) >= debtsMax; until = until.Add(userInterval) {
		maps.DeleteFunc(t.debts, func(_ debtor, end time.Time) bool { return !end.After(until) })
	}
}
