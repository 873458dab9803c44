package check

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// queueStory writes the history of a group with one partition and two jobs with the same key. Each
// request takes a millisecond.
type queueStory struct {
	*History
	now      time.Duration
	epoch    int32
	group    *ShareGroup
	log      record.Batch
	one, two *ShareSession
}

func newQueueStory(t *testing.T, rules ShareRules) *queueStory {
	s := &queueStory{}
	s.History = New(func() time.Duration { return s.now })
	rules.LockMillis = 1000
	rules.DeliveryLimit = 3
	rules.LocksMax = 100
	q := s.NewQueue(s.NewTopic("jobs", 1), s.NewTopic("letters", 1), 0, []ShareRules{rules})
	q.LeadershipOf = func(node message.NodeID, _ *Partition) Leadership { return Leadership{Node: node, Epoch: s.epoch} }
	b := record.NewBuilder(0)
	for range 2 {
		j := q.NewJob(q.Topic.Partitions[0])
		j.Key = []byte("k")
		j.DelayMillis = 500
		b.Add(0, j.Key, j.Value())
	}
	log, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	s.log = log
	s.group = q.Groups[0]
	s.one = s.group.NewSession("one", 1)
	s.two = s.group.NewSession("two", 1)
	return s
}

func (s *queueStory) answer(r *ShareRequest) {
	s.now += time.Millisecond
	r.Answered()
	s.now += time.Millisecond
}

func (s *queueStory) get(in *ShareSession, offset int64, count int16) *Delivery {
	r := in.Send(true, 0)
	s.answer(r)
	return r.Acquired(s.Queue.Topic.Partitions[0], s.log, []message.AcquiredRange{{First: offset, Last: offset, DeliveryCount: count}})[0]
}

func (s *queueStory) ack(d *Delivery, kind message.AckType, code message.Code) {
	r := d.fetch.session.Send(false, 0)
	r.Acknowledge(d, Verdict{Kind: kind})
	s.answer(r)
	r.Acknowledged(d.Partition, code)
}

// stealLock has the second member get the job of the first, which accepts it afterwards.
func (s *queueStory) stealLock(between func()) {
	d := s.get(s.one, 0, 1)
	between()
	s.get(s.two, 0, 2)
	s.ack(d, message.AckAccept, message.RequestTimedOut)
}

// TestQueueChecksAllowOnlyWhatFaultsExplain has pairs of histories that differ in what the clients
// could not know.
func TestQueueChecksAllowOnlyWhatFaultsExplain(t *testing.T) {
	acceptAndGet := func(code message.Code) func(*queueStory) {
		return func(s *queueStory) {
			s.ack(s.get(s.one, 0, 1), message.AckAccept, code)
			s.get(s.two, 0, 2)
		}
	}
	for name, c := range map[string]struct {
		rules     ShareRules
		story     func(*queueStory)
		drainedTo int64
		want      *Invariant
	}{
		"two holders":        {story: func(s *queueStory) { s.stealLock(func() {}) }, want: JobHasOneHolder},
		"an expired lock":    {story: func(s *queueStory) { s.stealLock(func() { s.now += time.Second }) }},
		"a failover":         {story: func(s *queueStory) { s.stealLock(func() { s.epoch++ }) }},
		"a clock that jumps": {story: func(s *queueStory) { s.stealLock(func() { s.ClockAhead = time.Second }) }},

		"a confirmed acceptance": {story: acceptAndGet(message.OK), want: FinishedJobStays},
		"an unknown outcome":     {story: acceptAndGet(message.RequestTimedOut)},
		"an unclean election": {story: func(s *queueStory) {
			s.Queue.Topic.UncleanElected = true
			acceptAndGet(message.OK)(s)
		}},

		"before the delay": {rules: ShareRules{DelayMaxMillis: 1000}, want: JobIsNotEarly,
			story: func(s *queueStory) { s.get(s.one, 0, 1) }},
		"a delay that is cut": {rules: ShareRules{DelayMaxMillis: 1}, want: JobIsNotEarly,
			story: func(s *queueStory) { s.get(s.one, 0, 1) }},

		"a count from nowhere": {story: func(s *queueStory) { s.get(s.one, 0, 2) }, want: DeliveriesCount},
		"a lost response": {story: func(s *queueStory) {
			s.two.Send(true, 0)
			s.get(s.one, 0, 2)
		}},

		"an overtaken key": {rules: ShareRules{KeyOrder: true}, story: func(s *queueStory) { s.get(s.one, 1, 1) }, want: KeyOrderHolds},
		"an acceptance without a response": {rules: ShareRules{KeyOrder: true}, drainedTo: 1, story: func(s *queueStory) {
			d := s.get(s.one, 0, 1)
			s.one.Send(false, 0).Acknowledge(d, Verdict{Kind: message.AckAccept})
			s.get(s.two, 1, 1)
		}},

		"a rejection without its letter": {rules: ShareRules{DeadLetters: true}, drainedTo: 1, want: JobIsNotLost,
			story: func(s *queueStory) { s.ack(s.get(s.one, 0, 1), message.AckReject, message.OK) }},
		"a rejection without a topic": {drainedTo: 1, story: func(s *queueStory) { s.ack(s.get(s.one, 0, 1), message.AckReject, message.OK) }},
	} {
		s := newQueueStory(t, c.rules)
		c.story(s)
		s.Queue.Check(map[*Partition][]byte{s.Queue.Topic.Partitions[0]: s.log}, []int64{c.drainedTo})
		if v := s.Violation(); v == nil && c.want != nil || v != nil && v.Invariant != c.want {
			t.Errorf("%s: got %v, want %v", name, v, c.want)
		}
	}
}
