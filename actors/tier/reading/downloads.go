// Package reading is the state machine of the remote reader: what is downloaded and when, what is
// cached, and what a request is answered.
//
// A read goes from the tier's manifest through pages to an object's index, and then to one block.
// It waits where the cache lacks something, and is handed that download's result directly. It never
// goes back, so it ends however fast the cache turns over.
//
// The cache and the running downloads share one limit. Only a download that runs alone may exceed
// it, so that a batch of any size can be read. The memory of an answer is its receiver's.
//
// A block's memory is reused when its download, the cache and all answers have released it.
package reading

import (
	"container/list"
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const (
	// WaitersMax is how many requests may wait for downloads.
	WaitersMax = 8192
	// QueueTimeout is how long a download that has not begun outlives the last request for it.
	QueueTimeout = 30 * time.Second
	// FailurePause and DamagePause are how long a download's error is the answer without a new try.
	FailurePause = 250 * time.Millisecond
	DamagePause  = 10 * time.Second
	// pauseMax bounds one pause for the rate, so that a changed rate takes effect soon.
	pauseMax = time.Second
)

// CallsMax returns how many downloads run at a time with so much memory. Each has one request open
// at the store, and room for a usual block beside one in the cache.
func CallsMax(limit int64) int {
	const least, most, eachCall = 16, 512, 2 << 20
	return int(min(max(limit/eachCall, least), most))
}

var errBusy = errors.New("too many reads wait for the object store")

// Machine decides for one remote reader. Call Flush after Read, Probe, Search and Finish.
type Machine struct {
	// IsOutdated is set while this node may lack changes of the metadata. An object can then be
	// missing because it was given up, which is no damage.
	IsOutdated bool
	// Image is this node's metadata; nil before the first.
	Image *image.Image

	limit     int64
	cache     cache
	downloads map[key]*Download // queued or running
	// queue has the downloads that requests wait for. ahead has those that nobody needs yet, which
	// begin with the next Flush or never.
	queue, ahead []*Download
	running      int
	reserved     int64 // by running downloads
	waiters      int
	// debt is the downloaded bytes that the rate had not allowed by debtAt.
	debt     float64
	debtAt   time.Time
	streaks  streaks
	reported map[damage]bool
	effects  Effects
}

// Effects is what the actor has to do.
type Effects struct {
	Answers []Answer
	// Start are to be run off the actor, and then passed to Finish.
	Start []*Download
	// Damage is to be logged.
	Damage []Damage
	// Pause is the time after which the rate allows more; 0 if nothing waits for it.
	Pause time.Duration
}

// Download is work for the store.
type Download struct {
	// keys has one key, or those of a run of adjacent blocks.
	keys []key
	// transfer is the bytes to download, and memory what they need until they are decoded.
	transfer, memory int64
	// load returns an item with value and bytes for each key.
	load     func(logview.Store) ([]item, error)
	waiters  []waiter
	wantedAt time.Time
	// items and err are written by Run.
	items []item
	err   error
}

// waiter is a request, with its next step. That needs the first key of wanted.
type waiter struct {
	*request
	wanted *Download
	next   func(now time.Time, value any)
}

func (w waiter) isOfClient() bool { return !w.isAhead && !w.isProbe }

// New returns a machine that uses so many bytes of memory.
func New(limit int64) *Machine {
	return &Machine{limit: limit, cache: cache{items: map[key]*list.Element{}}, downloads: map[key]*Download{},
		reported: map[damage]bool{}}
}

// Bytes is the memory of the cache and of running downloads.
func (m *Machine) Bytes() int64 { return m.cache.bytes + m.reserved }

// Run downloads and decodes. It blocks.
func (d *Download) Run(store logview.Store) { d.items, d.err = d.load(store) }

// result returns the item of the key at an index.
func (d *Download) result(i int) *item {
	it := new(item)
	if d.err == nil {
		*it = d.items[i]
	}
	it.key = d.keys[i]
	it.bytes += itemOverhead
	it.err = d.err
	it.ofRun = len(d.keys) > 1
	return it
}

// need calls next with the result of a download, now or later, unless the request fails.
func (m *Machine) need(now time.Time, r *request, wanted *Download, next func(time.Time, any)) {
	w := waiter{r, wanted, next}
	it := m.cache.get(wanted.keys[0], now)
	if it != nil && !it.needsOwnDownload(w) {
		m.resume(now, w, it)
		return
	}
	d := m.downloads[wanted.keys[0]]
	switch {
	case r.isAhead && d != nil:
		return
	case m.waiters >= WaitersMax:
		m.fail(r, errBusy)
		return
	case r.isAhead:
		d = wanted
		m.ahead = append(m.ahead, d)
	case d == nil:
		d = wanted
		m.queue = append(m.queue, d)
	}
	for _, k := range d.keys {
		m.downloads[k] = d
	}
	d.wantedAt = now
	d.waiters = append(d.waiters, w)
	m.waiters++
}

func (m *Machine) resume(now time.Time, w waiter, it *item) {
	switch {
	case it.err == nil:
		w.next(now, it.value)
	case it.needsOwnDownload(w) && !w.isAhead:
		m.need(now, w.request, w.wanted, w.next)
	default:
		m.fail(w.request, it.err)
	}
}

// Finish takes the result of a download that has run. It ignores those of another machine.
func (m *Machine) Finish(now time.Time, d *Download) {
	if m.downloads[d.keys[0]] != d {
		return
	}
	m.running--
	m.reserved -= d.memory
	pause := FailurePause
	if remote.IsDamaged(d.err) {
		pause = DamagePause
	}
	for i := range d.keys {
		it := d.result(i)
		it.retryAt = now.Add(pause)
		it.isUnconfirmed = remote.IsDamaged(d.err) && !slices.ContainsFunc(d.waiters, waiter.isOfClient)
		m.cache.add(it, m.limit-m.reserved)
	}
	m.end(now, d)
	for _, it := range d.items {
		it.memory().Release()
	}
}

// end hands the result of a download to its waiters.
func (m *Machine) end(now time.Time, d *Download) {
	for _, k := range d.keys {
		delete(m.downloads, k)
	}
	m.waiters -= len(d.waiters)
	for _, w := range d.waiters {
		m.resume(now, w, d.result(slices.Index(d.keys, w.wanted.keys[0])))
	}
}

// cancel ends a download that has not begun.
func (m *Machine) cancel(now time.Time, d *Download) {
	d.err = errBusy
	m.end(now, d)
}

// Flush starts the downloads that memory and the rate, in bytes a second, allow. It returns the
// effects since the last call.
func (m *Machine) Flush(now time.Time, rate int64) Effects {
	m.debt = max(m.debt-float64(rate)*max(now.Sub(m.debtAt).Seconds(), 0), 0)
	m.debtAt = now
	// A tenth of a second may be used in advance. Otherwise no two downloads could begin at once.
	allowed := float64(rate) / 10
	for len(m.queue) > 0 {
		d := m.queue[0]
		if now.Sub(d.wantedAt) >= QueueTimeout {
			m.cancel(now, d)
		} else if m.debt > allowed {
			seconds := min((m.debt-allowed)/float64(rate), pauseMax.Seconds())
			m.effects.Pause = max(time.Duration(seconds*float64(time.Second)), time.Millisecond)
			break
		} else if m.running == 0 || (m.running < CallsMax(m.limit) && m.reserved+d.memory <= m.limit) {
			m.start(d)
		} else {
			break
		}
		m.queue[0] = nil
		m.queue = m.queue[1:]
	}
	m.startAhead(now, m.debt <= allowed)
	effects := m.effects
	m.effects = Effects{}
	return effects
}

// startAhead reads ahead with what no request needs: half of the calls, and of memory.
func (m *Machine) startAhead(now time.Time, rateAllows bool) {
	for _, d := range m.ahead {
		switch {
		case rateAllows && len(m.queue) == 0 && m.running < CallsMax(m.limit)/2 && m.reserved+d.memory <= m.limit/2:
			m.start(d)
		case len(d.waiters) > 1: // a request has joined since
			m.queue = append(m.queue, d)
			m.effects.Pause = time.Millisecond
		default:
			m.cancel(now, d)
		}
	}
	m.ahead = nil
}

func (m *Machine) start(d *Download) {
	m.running++
	m.reserved += d.memory
	m.debt += float64(d.transfer)
	m.cache.shrink(m.limit - m.reserved)
	m.effects.Start = append(m.effects.Start, d)
}
