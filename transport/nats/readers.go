package nats

import (
	"cmp"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/internal/memory"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// readers limits the memory of messages that wait for clients, in the server or in outlets.
//
// The server has a limit for each client, but none for all, and it never slows the bridge down. So
// readers checks the clients whenever enough was sent. Consumers deliver nothing to a client that
// has its share. If all clients exceed the budget nevertheless, streams and publishers pause, and
// then the slowest clients are disconnected.
type readers struct {
	budgetBytes atomic.Int64
	log         *slog.Logger
	// setSlow reports that a filter belongs to a slow reader, or does so no more.
	setSlow func(filter string, slow bool)
	// isAnyCongested reports whether any node has reported congestedFilter.
	isAnyCongested func() bool

	// unchecked is what the bridge and publishers have sent since the last check.
	unchecked atomic.Int64
	// exceeded is set while the clients have more than the budget.
	exceeded atomic.Bool
	// crowded is set while the paced clients have three quarters of it.
	crowded      atomic.Bool
	disconnected atomic.Uint64
	// fullChecks counts the checks at which the clients had more than the budget.
	fullChecks atomic.Int64
	// congested is set while too much waits for the bridge and for routes.
	congested atomic.Bool
	// peerCongestedAt is nil while isAnyCongested is false.
	peerCongestedAt atomic.Pointer[time.Time]
	// At the last check, unread bytes waited for clients, and inner ones for connections within
	// this process. forwarding are the inner ones and those for routes.
	unread, inner, forwarding atomic.Int64
	// delayed counts the publishers in awaitRoom and awaitStreams.
	delayed atomic.Int64

	// mu is held during a check, and guards the other fields.
	mu    sync.Mutex
	ports []*readerPort
	// slow are the filters that setSlow has reported.
	slow map[string]bool
	// hasBacklog is set while congestedFilter is reported.
	hasBacklog bool
	// routes are by their ids.
	routes map[uint64]routeProgress
	// backlogs has the clients for which bytes have waited at the last check.
	backlogs map[readerID]backlog
	// exceededAt and crowdedAt are when exceeded and crowded were set.
	exceededAt, crowdedAt time.Time
	// notBefore keeps the checks of many clients to a tenth of a processor.
	notBefore time.Time
	warned    time.Time
}

// readerPort is a server whose connections are checked.
type readerPort struct {
	server *server.Server
	// isReader selects the connections that come from outside.
	isReader func(*server.ConnInfo) bool
	// disconnect closes such a connection.
	disconnect func(*server.ConnInfo)
	// outlets have more bytes for the connections; nil: there are none.
	outlets *outlets
}

// connections returns all connections, each with the bytes that wait for it. paced has the ids of
// the paced ones among them for which bytes wait.
func (p *readerPort) connections() (all []*server.ConnInfo, paced map[uint64]bool) {
	list := func() []*server.ConnInfo {
		all, _ := p.server.Connz(&server.ConnzOptions{Limit: math.MaxInt32}) // only invalid options fail
		return all.Conns
	}
	if p.outlets == nil {
		return list(), nil
	}
	return p.outlets.connections(list)
}

// reader is a connection of a port.
type reader struct {
	*server.ConnInfo
	port    *readerPort
	isPaced bool
	// harm is set by sortByHarm.
	harm int64
}

type readerID struct {
	port       *readerPort
	connection uint64
}

// backlog is what waits for a client, and since when that has not shrunk.
type backlog struct {
	bytes int
	since time.Time
}

const (
	// readersShareMax is the largest share of one client. With the deliveries that are under way, it
	// must stay below the server's limit of 64 MiB.
	readersShareMax = 16 << 20
	// readersPatience is how long clients may exceed the budget, up to twice of it. One message to
	// many subscribers does that for a moment.
	readersPatience = 250 * time.Millisecond
	// readersBusyPause and readersIdlePause are the times between two looks at the server's traffic.
	readersBusyPause = 5 * time.Millisecond
	readersIdlePause = 50 * time.Millisecond
	// slowFiltersMax limits the subscriptions of a client that consumers wait for.
	slowFiltersMax = 1024
)

func (r *readers) budget() int { return int(r.budgetBytes.Load()) }

// share is how many bytes may wait for one client.
func (r *readers) share() int { return min(r.budget()/16, readersShareMax) }

func (r *readers) addPort(p *readerPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ports = append(r.ports, p)
}

// sent counts bytes that the bridge gives to the server or to outlets.
func (r *readers) sent(bytes int) {
	if r.unchecked.Add(int64(bytes)) >= int64(r.share()/2) {
		r.check(time.Now())
	}
}

// watch checks the clients until done is closed. It notices messages that do not pass the bridge,
// and that slow readers have caught up.
func (r *readers) watch(s *server.Server, done <-chan struct{}) {
	checked, last := 0, 0
	timer := time.NewTimer(readersIdlePause)
	defer timer.Stop()
	for {
		select {
		case <-done:
			return
		case <-timer.C:
		}
		sent, waiting := sentBytes(s), r.isWaiting()
		if (waiting || sent-checked >= r.share()/2) && r.check(time.Now()) {
			checked = sent
		}
		pause := readersIdlePause
		if waiting || sent-last > r.share()/64 {
			pause = readersBusyPause
		}
		last = sent
		timer.Reset(pause)
	}
}

// sentBytes returns about how much a server has queued for all of its connections since its start.
func sentBytes(s *server.Server) (bytes int) {
	stats, _ := s.AccountStatz(&server.AccountStatzOptions{IncludeUnused: true}) // it never fails
	for _, a := range stats.Accounts {
		bytes += int(a.Sent.Bytes + a.Sent.Msgs*lineBytes)
	}
	return bytes
}

// isWaiting reports whether consumers wait for clients.
func (r *readers) isWaiting() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.slow) > 0 || r.holdsDeliveries() || r.congested.Load()
}

// check looks at all clients. It returns false if it is too early for that.
func (r *readers) check(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Before(r.notBefore) {
		return false
	}
	r.unchecked.Store(0)
	clients, total := r.pending()
	r.sortByHarm(clients, now)
	r.checkForwarding(now)
	budget := r.budget()
	if total > budget {
		r.fullChecks.Add(1)
	}
	if !r.exceeded.Load() {
		r.exceededAt = now
	}
	clients = r.limitOthers(r.limitPaced(clients, now), now)
	paced, others := pendingOf(clients)
	total = paced + others
	r.unread.Store(int64(total))
	r.exceeded.Store(total > budget)
	share := r.share()
	if total > memory.Shrink(budget/4, memory.IsExceeded()) {
		share /= 16
	}
	r.holdBack(slices.DeleteFunc(clients, func(c reader) bool { return c.Pending <= share }))
	r.notBefore = now.Add(min(10*time.Since(now), readersIdlePause))
	return true
}

// limitOthers frees half of what the paced clients leave of the budget, if the others exceed that.
// It returns the clients that stay.
//
// All streams pause while the budget is exceeded. So a client that has read nothing for
// readersPatience gets no more of it: otherwise a series of such clients would stop the node.
func (r *readers) limitOthers(clients []reader, now time.Time) []reader {
	paced, others := pendingOf(clients)
	room := max(r.budget()-paced, r.budget()/4)
	if others <= room {
		return clients
	}
	isOverdue := paced+others > 2*r.budget() || now.Sub(r.exceededAt) > readersPatience
	return slices.DeleteFunc(clients, func(c reader) bool {
		mustGo := isOverdue || r.hasStalled(c, now)
		if c.isPaced || !mustGo || others <= room/2 {
			return false
		}
		others -= c.Pending
		r.disconnect(c, now)
		return true
	})
}

func (r *readers) hasStalled(c reader, now time.Time) bool {
	return now.Sub(r.backlogs[readerID{c.port, c.Cid}].since) > readersPatience
}

// sortByHarm puts the client first that has kept the most bytes for the longest time. So one that
// has just got a large message comes after those that have stalled.
func (r *readers) sortByHarm(clients []reader, now time.Time) {
	before := r.backlogs
	r.backlogs = make(map[readerID]backlog, len(clients))
	for i := range clients {
		c := &clients[i]
		id := readerID{c.port, c.Cid}
		b, isKnown := before[id]
		if !isKnown || c.Pending < b.bytes {
			b.since = now
		}
		r.backlogs[id] = backlog{c.Pending, b.since}
		c.harm = int64(c.Pending) * (1 + min(now.Sub(b.since), time.Second).Milliseconds())
	}
	slices.SortFunc(clients, func(a, b reader) int { return cmp.Compare(b.harm, a.harm) })
}

// pending returns the clients for which bytes wait. It also sets inner.
func (r *readers) pending() (clients []reader, total int) {
	inner := 0
	for _, p := range r.ports {
		all, paced := p.connections()
		for _, c := range all {
			if c.Pending > 0 && p.isReader(c) {
				clients = append(clients, reader{ConnInfo: c, port: p, isPaced: paced[c.Cid]})
				total += c.Pending
			} else {
				inner += c.Pending
			}
		}
	}
	r.inner.Store(int64(inner))
	return clients, total
}

func (r *readers) disconnect(c reader, now time.Time) {
	r.disconnected.Add(1)
	c.port.disconnect(c.ConnInfo)
	if now.Sub(r.warned) > warningInterval {
		r.warned = now
		r.log.Warn("NATS clients do not read their messages, and the slowest are disconnected: raise memory.limit.bytes if they should stay",
			"remote", c.IP, "bytes", c.Pending, "budget", r.budget())
	}
}

// holdBack has consumers wait for these clients, and for no others.
func (r *readers) holdBack(clients []reader) {
	slow := map[string]bool{}
	for _, c := range clients {
		for _, filter := range c.ownFilters() {
			slow[filter] = true
		}
	}
	for filter := range slow {
		if !r.slow[filter] {
			r.setSlow(filter, true)
		}
	}
	for filter := range r.slow {
		if !slow[filter] {
			r.setSlow(filter, false)
		}
	}
	r.slow = slow
}

// ownFilters returns the subscriptions of a client that consumers wait for. Neither a client that
// watches all traffic nor one member of a queue group holds others up.
func (c reader) ownFilters() (filters []string) {
	if c.NumSubs > slowFiltersMax {
		return nil
	}
	one, err := c.port.server.Connz(&server.ConnzOptions{CID: c.Cid, SubscriptionsDetail: true})
	if err != nil || len(one.Conns) == 0 {
		return nil
	}
	for _, s := range one.Conns[0].SubsDetail {
		if !subject.Matches(congestedFilter, s.Subject) && isOwnFilter(s.Subject, s.Queue) {
			filters = append(filters, s.Subject)
		}
	}
	return filters
}
