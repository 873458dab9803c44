package usage

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// throttledMax bounds the clients that are listed, and throttledTopicsMax the topics of each.
	throttledMax       = 256
	throttledTopicsMax = 32
	// A client's share of throttled time is measured over a span between these two.
	shareSpanMin, shareSpanMax = 10 * time.Second, 2 * time.Minute
	// shareKeptFor is how long the share stands after a delay. A longer pause begins a new span.
	shareKeptFor = 30 * time.Second
	// labelSeparator occurs in no valid UTF-8.
	labelSeparator = "\xff"
)

// Quota is a limit by which a node delays clients.
type Quota struct {
	// Setting is the name of a quota, such as producer_byte_rate, or of a node's setting.
	Setting string
	Value   float64
	// User, ClientID and IP are the entity that has the quota, with "*" for a default. They are empty
	// for a node's setting.
	User, ClientID, IP string
}

// Throttle is one delay of a client.
type Throttle struct {
	// Principal and ClientID are empty for a connection that was not accepted.
	Principal, ClientID, Host string
	Quota                     Quota
	Delay                     time.Duration
	// Topics has the bytes that the client has moved last, by which the topics share the delay.
	Topics map[string]int64
}

// Delays is the sum of some delays.
type Delays struct {
	// total is a duration, and last a time in Unix seconds.
	total, last atomic.Int64
}

func (d *Delays) add(delay time.Duration, now time.Time) {
	d.total.Add(int64(delay))
	d.last.Store(now.Unix())
}

// Total returns the sum. It only rises.
func (d *Delays) Total() time.Duration { return time.Duration(d.total.Load()) }

// Throttles counts the time for which a node holds clients back.
//
// The delays of one client overlap if it has several requests or connections. Each moment counts
// once for a client and a setting, so the time cannot grow faster than the clock.
type Throttles struct {
	// Quotas has names for [ThrottleLabels].
	Quotas, Topics *Table[Delays]

	mu      sync.Mutex
	clients map[throttledKey]*Throttled
}

type throttledKey struct{ user, clientID, host, setting string }

// Throttled is a client that was delayed by one setting.
type Throttled struct {
	User, ClientID, Host string
	Quota                Quota
	// Topics are the last ones that it was delayed for.
	Topics []string
	Total  time.Duration
	// Until is the end of its last delay.
	Until time.Time

	// recent is the part of Total after since.
	recent time.Duration
	since  time.Time
}

// Share returns the part of the last minute or two for which the client was delayed.
func (c *Throttled) Share(now time.Time) float64 {
	if now.Sub(c.Until) > shareKeptFor {
		return 0
	}
	return c.recent.Seconds() / max(now.Sub(c.since), c.Until.Sub(c.since), shareSpanMin).Seconds()
}

// extend records a delay, and returns the part that no earlier one covers.
func (c *Throttled) extend(now time.Time, delay time.Duration) time.Duration {
	if now.Sub(c.Until) > shareKeptFor {
		c.since = now
		c.recent = 0
	} else if span := c.Until.Sub(c.since); span > shareSpanMax {
		c.since = c.since.Add(span / 2)
		c.recent /= 2
	}
	added := min(delay, now.Add(delay).Sub(c.Until))
	if added <= 0 {
		return 0
	}
	c.Until = now.Add(delay)
	c.recent += added
	c.Total += added
	return added
}

func (c *Throttled) noteTopics(topics map[string]int64) {
	for name := range topics {
		if !slices.Contains(c.Topics, name) {
			c.Topics = append(c.Topics[max(len(c.Topics)+1-throttledTopicsMax, 0):], name)
		}
	}
}

// Add counts a delay that begins now.
func (l *Throttles) Add(t Throttle, now time.Time) {
	key := throttledKey{userName(t.Principal), label(t.ClientID), t.Host, t.Quota.Setting}
	l.mu.Lock()
	c := l.client(key)
	c.Quota = t.Quota
	c.noteTopics(t.Topics)
	added := c.extend(now, t.Delay)
	l.mu.Unlock()
	if added == 0 {
		return
	}
	l.ofQuota(key, t.Quota.ClientID != "").add(added, now)
	var bytes int64
	for _, n := range t.Topics {
		bytes += n
	}
	for name, n := range t.Topics {
		l.Topics.Of(name).add(time.Duration(float64(added)*float64(n)/float64(max(bytes, 1))), now)
	}
}

// client returns the entry of a client. A new one replaces the entry whose delay has ended first.
func (l *Throttles) client(key throttledKey) *Throttled {
	if c := l.clients[key]; c != nil {
		return c
	}
	if len(l.clients) >= throttledMax {
		var oldest throttledKey
		var until time.Time
		for other, c := range l.clients {
			if until.IsZero() || c.Until.Before(until) {
				oldest = other
				until = c.Until
			}
		}
		delete(l.clients, oldest)
	}
	key.user = strings.Clone(key.user)
	key.clientID = strings.Clone(key.clientID)
	l.clients[key] = &Throttled{User: key.user, ClientID: key.clientID, Host: key.host}
	return l.clients[key]
}

// ofQuota returns the sum for a client. Clients choose their IDs, so these get only half of the
// table, and the rest stays for users.
func (l *Throttles) ofQuota(key throttledKey, isByClient bool) *Delays {
	name := key.setting + labelSeparator + key.user + labelSeparator
	if !isByClient {
		return l.Quotas.Of(name)
	}
	if e := l.Quotas.find(name+key.clientID, l.Quotas.namesMax/2); e != nil {
		return &e.Counts
	}
	return l.Quotas.Of(name + Other)
}

// ThrottleLabels splits a name of [Throttles.Quotas]. clientID is empty unless the quota is set for
// client IDs.
func ThrottleLabels(name string) (setting, user, clientID string) {
	if name == Other {
		return Other, Other, Other
	}
	setting, name, _ = strings.Cut(name, labelSeparator)
	user, clientID, _ = strings.Cut(name, labelSeparator)
	return setting, user, clientID
}

// Since returns the clients whose delays have ended after a time, the longest total first.
func (l *Throttles) Since(t time.Time) (all []Throttled) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.clients {
		if c.Until.After(t) {
			copied := *c
			copied.Topics = slices.Sorted(slices.Values(c.Topics))
			all = append(all, copied)
		}
	}
	slices.SortFunc(all, func(a, b Throttled) int { return cmp.Compare(b.Total, a.Total) })
	return all
}

// ForgetBefore drops the sums of quotas without a delay since a time.
func (l *Throttles) ForgetBefore(t time.Time) {
	l.Quotas.Forget(func(_ string, d *Delays) bool {
		last := d.last.Load()
		return last != 0 && last < t.Unix() // a new sum has no time yet
	})
}
