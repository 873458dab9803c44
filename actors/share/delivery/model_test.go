package delivery

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/tests/long"
)

// modelRecord is a record as the rules describe it, without any index.
type modelRecord struct {
	Marks
	finished, dead bool
	failures       int
	holder         string
}

// model applies the rules by looking at every record. Its locks do not expire: blame_test.go has
// the rules for that.
type model struct {
	*testing.T
	rand     *rand.Rand
	settings setting.Share
	now      int64
	base     int64 // the offset of the first record
	records  []modelRecord
	queue    *Queue
	store    saved
}

func (m *model) kill(r *modelRecord) {
	r.holder = ""
	r.dead = m.settings.DeadLetterTopic != ""
	r.finished = !r.dead
}

func (m *model) fail(r *modelRecord) {
	r.holder = ""
	r.failures++
	r.Due = 0
	if m.settings.BackoffMillis > 0 {
		r.Due = m.now + 1 + m.settings.BackoffMillis<<(r.failures-1)
	}
	if r.failures >= m.settings.DeliveryLimit {
		m.kill(r)
	}
}

// states advances the time, and returns the state of each record; 0 if it is finished.
func (m *model) states() []message.DeliveryState {
	all, busy := make([]message.DeliveryState, len(m.records)), map[int64]bool{}
	for i := range m.records {
		r := &m.records[i]
		if !r.finished && !r.dead && r.holder == "" && !busy[r.Key] && r.Expiry != 0 && r.Expiry <= m.now {
			m.kill(r)
		}
		switch {
		case r.finished:
			continue
		case r.dead:
			all[i] = message.RecordDead
			continue
		case r.holder != "":
			all[i] = message.RecordInFlight
		case busy[r.Key]:
			all[i] = message.RecordBlocked
		case r.Due > m.now:
			all[i] = message.RecordDelayed
		default:
			all[i] = message.RecordReady
		}
		busy[r.Key] = r.Key != 0
	}
	return all
}

// index has the queue read the log in parts of random lengths.
func (m *model) index() {
	for end := m.base + int64(len(m.records)); m.queue.Unindexed() < end; {
		part := Scanned{Next: min(m.queue.Unindexed()+1+m.rand.Int64N(300), end)}
		for offset := max(m.queue.Unindexed()-3, m.base); offset < part.Next; offset++ {
			part.add(offset, offset+1, m.records[offset-m.base].Marks)
		}
		m.queue.Index(m.now, part)
	}
}

func (m *model) produce() {
	for range m.rand.IntN(60) {
		r := modelRecord{Marks: unmarked}
		if m.settings.Index.Priority {
			r.Priority = uint8(m.rand.IntN(3) * 15)
		}
		if m.settings.Index.KeyOrder {
			r.Key = -m.rand.Int64N(40)
		}
		if m.rand.IntN(4) == 0 {
			r.Due = m.now + m.rand.Int64N(300)
		}
		if m.rand.IntN(8) == 0 {
			r.Expiry = m.now + m.rand.Int64N(500)
		}
		m.records = append(m.records, r)
	}
	m.index()
}

func (m *model) acquire(member string) {
	states, best := m.states(), -1
	for i, state := range states {
		if state == message.RecordReady && (best < 0 || m.records[i].Priority > m.records[best].Priority) {
			best = i
		}
	}
	most, free := 1+m.rand.IntN(40), m.settings.LocksMax-m.queue.Locked()
	ranges, count := acquire(m.queue, m.now, member, most), 0
	if (len(ranges) > 0) != (best >= 0 && free > 0) || len(ranges) > 0 && ranges[0].First != m.base+int64(best) {
		m.Fatalf("acquired %v, but the best record is %d and %d locks are free", ranges, m.base+int64(best), free)
	}
	for _, one := range ranges {
		for i := one.First - m.base; i <= one.Last-m.base; i++ {
			r := &m.records[i]
			if count++; states[i] != message.RecordReady || r.Priority != m.records[best].Priority || int(one.DeliveryCount) != r.failures+1 || count > min(most, free) {
				m.Fatalf("%v has the record %+v in state %d", one, r, states[i])
			}
			r.holder = member
		}
	}
}

func (m *model) acknowledge(member string) {
	m.states()
	request := &message.AcknowledgeRecords{Session: session(member)}
	for i := range m.records {
		r := &m.records[i]
		if r.holder != member || m.rand.IntN(5) == 0 {
			continue
		}
		kind := []message.AckType{1, 1, 1, 1, 2, 2, 3}[m.rand.IntN(7)]
		request.Batches = append(request.Batches, message.AckBatch{First: m.base + int64(i), Last: m.base + int64(i), Types: []message.AckType{kind}})
		switch kind {
		case message.AckAccept:
			r.holder = ""
			r.finished = true
		case message.AckRelease:
			m.fail(r)
		case message.AckReject:
			r.failures++
			m.kill(r)
		}
	}
	if p := m.queue.Acknowledge(m.now, request); p.Code != message.OK {
		m.Fatal(p)
	}
}

func (m *model) restore(store saved) *Queue {
	queues, garbage, err := Restore(store.entries())
	if err != nil || len(queues) != 1 {
		m.Fatal(queues, err)
	}
	store.apply(garbage)
	return queues[0]
}

// save stores the changes. After each entry the store must lose no record, and bring none back that
// it had finished.
func (m *model) save() {
	isOpen := func(q *Queue, i int) bool {
		offset := m.base + int64(i)
		return offset >= q.frontier || q.pages.at(offset).in(open)
	}
	before := m.restore(m.store)
	for _, e := range m.queue.Changes(nil) {
		m.store.apply([]message.StateEntry{e})
		queues, _, err := Restore(m.store.entries())
		if err != nil {
			m.Fatal(err)
		}
		for i := range m.records {
			if open := isOpen(queues[0], i); !open && !m.records[i].finished || open && !isOpen(before, i) {
				m.Fatalf("after the entry %q, record %d is open: %v", e.Name, i, open)
			}
		}
	}
}

func (m *model) step() {
	switch member := []string{"a", "b", "c"}[m.rand.IntN(3)]; m.rand.IntN(20) {
	case 0, 1, 2:
		m.produce()
	case 3, 4:
		m.now += m.rand.Int64N(80)
	case 5:
		m.save()
	case 6: // a failover
		m.save()
		m.queue = m.restore(m.store)
		m.queue.Configure(m.settings)
		for i := range m.records {
			if !m.settings.IsQueue() { // only a queue stores its locks
				m.records[i].holder = ""
			}
		}
		m.index()
	case 7: // a change of a setting that has no other effect here
		m.settings.Index.DelayMaxMillis++
		m.queue.Configure(m.settings)
		m.index()
	case 8:
		written := m.queue.Dead(30)
		m.queue.FinishDead(written)
		for _, d := range written {
			r := &m.records[d.Offset-m.base]
			if !r.dead || d.Deliveries != r.failures {
				m.Fatalf("%+v is the letter of %+v", d, r)
			}
			r.dead = false
			r.finished = true
		}
	case 9, 10, 11, 12, 13, 14:
		m.acquire(member)
	default:
		m.acknowledge(member)
	}
}

// compare requires the same unfinished records in the same states.
func (m *model) compare() {
	var want, got []message.QueuedRecord
	for i, state := range m.states() {
		if state != 0 {
			want = append(want, message.QueuedRecord{Offset: m.base + int64(i), State: state})
		}
	}
	if due := m.queue.Due(); due != 0 && due <= m.now { // the actor does no more
		m.queue.Advance(m.now)
	}
	filter := message.DeliveryState(m.rand.IntN(int(message.RecordDead) + 1))
	d := m.queue.Describe(&message.DescribeShare{MaxRecords: message.DescribeShareRecordsMax, State: filter}, m.base+int64(len(m.records)))
	if int(d.Lag+d.DeadPending) != len(want) {
		m.Fatalf("%+v, want %d records", d, len(want))
	}
	want = slices.DeleteFunc(want, func(r message.QueuedRecord) bool { return filter != 0 && r.State != filter })
	for _, r := range d.Records {
		got = append(got, message.QueuedRecord{Offset: r.Offset, State: r.State})
	}
	if !slices.Equal(got, want[:min(len(want), message.DescribeShareRecordsMax)]) {
		m.Fatalf("in state %d are\n%v, want\n%v", filter, got, want)
	}
}

func TestQueuesFollowTheRules(t *testing.T) {
	for seed := range long.Rounds[uint64](t, 48, 16) {
		m := &model{T: t, rand: rand.New(rand.NewPCG(seed, 0)), settings: plainSettings(), now: epoch, base: 900, store: saved{}}
		m.settings.LockDuration = time.Hour
		m.settings.LocksMax = 100
		m.settings.Index = setting.ShareIndex{Priority: seed&1 != 0, KeyOrder: seed&2 != 0}
		m.settings.BackoffMillis = int64(seed & 4 * 5)
		m.settings.DeadLetterTopic = []string{"", "dlq.g"}[seed>>3&1]
		m.queue = New("g", seed, 0, m.base)
		m.queue.Configure(m.settings)
		m.store.apply(m.queue.Changes(nil))
		for range 400 {
			m.step()
			m.compare()
		}
	}
}
