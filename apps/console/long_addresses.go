package console

import (
	"strings"
	"sync"
)

const (
	// nextBytesMax keeps the cookie of a login attempt within the limits of browsers and proxies.
	nextBytesMax = 1000
	// Strangers can start logins, so only the last longAddressesMax longer addresses are kept, each
	// with longAddressBytesMax at most.
	longAddressesMax    = 128
	longAddressBytesMax = 32 << 10
)

// shortAddress returns an address that fits into a cookie: the same, or else its page.
func shortAddress(address string) string {
	if len(address) > nextBytesMax {
		address, _, _ = strings.Cut(address, "?")
	}
	if len(address) > nextBytesMax {
		return "/"
	}
	return address
}

// longAddresses keeps what shortAddress leaves out, by the state of a login attempt.
type longAddresses struct {
	mu   sync.Mutex
	ring [longAddressesMax]struct{ state, address string }
	next int
}

func (l *longAddresses) keep(state, address string) {
	if len(address) <= nextBytesMax || len(address) > longAddressBytesMax {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring[l.next].state = state
	l.ring[l.next].address = address
	l.next = (l.next + 1) % len(l.ring)
}

// complete returns the whole address of an attempt, or else short. That is empty for an attempt of
// another browser, which gets nothing.
func (l *longAddresses) complete(state, short string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, kept := range l.ring {
		if short != "" && kept.address != "" && kept.state == state {
			return kept.address
		}
	}
	return short
}
