package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/record"
)

// ShareGroup has what the members of a share group have sent and got.
type ShareGroup struct {
	ShareRules
	queue *Queue
	// requests are in the order in which they were sent.
	requests []*ShareRequest
	fates    map[*Job]*fate
	members  map[string]*shareMember
	commands []*QueueCommand
	// unseen has the fetches that may have had a delivery without a member seeing it. Check sets it.
	unseen []*ShareRequest
	// Stopped: an operator wants the workers to leave, and to stay away.
	Stopped bool
	// Rejects: the workers reject every job.
	Rejects bool
}

// fate is what has happened to one job in one group.
type fate struct {
	// deliveries are in the order of their arrival.
	deliveries []*Delivery
	acks       []*ack
	letters    []letter
}

func (g *ShareGroup) fateOf(j *Job) *fate {
	f := g.fates[j]
	if f == nil {
		f = &fate{}
		g.fates[j] = f
	}
	return f
}

// ShareSession is a member's session on one connection.
type ShareSession struct {
	group  *ShareGroup
	member *shareMember
	topic  *Topic
	node   message.NodeID
	// openUntil is when the last request with a response was sent. The node may have ended the
	// session at any time after it.
	openUntil time.Duration
	// end is how the member has seen it end, at endedAt.
	end     SessionEnd
	endedAt time.Duration
	last    *ShareRequest
	// failedAcks are the requests whose acknowledgements got an error.
	failedAcks []*ShareRequest
}

// NewSession returns a session that its first request will open.
func (g *ShareGroup) NewSession(member string, node message.NodeID) *ShareSession {
	return &ShareSession{group: g, member: g.member(member), topic: g.queue.Topic, node: node, endedAt: never}
}

// ShareRequest is a ShareFetch or a ShareAcknowledge.
type ShareRequest struct {
	session *ShareSession
	// sent and answered enclose the broker's decisions. answered is never without a response.
	sent, answered time.Duration
	// leaderships has for each partition the one that has lasted from sent to answered.
	leaderships []Leadership
	fetches     bool
	// room is how many further records the response may have.
	room       int
	acks       []*ack
	deliveries []*Delivery
	// Closes: it is the session's last request.
	Closes bool
	// paused: the node had the group's pause from sent to answered.
	paused bool
	// hides: it may have locked jobs that its response lacks.
	hides bool
}

// Send must be called before a request is sent. fetches is set if it may acquire records, and
// recordLimit is the most of them; 0: it has no exact limit.
func (s *ShareSession) Send(fetches bool, recordLimit int) *ShareRequest {
	g := s.group
	r := &ShareRequest{session: s, sent: g.queue.history.Now(), answered: never, fetches: fetches, room: recordLimit}
	if recordLimit == 0 {
		r.room = g.LocksMax * len(s.topic.Partitions)
	}
	for _, p := range s.topic.Partitions {
		r.leaderships = append(r.leaderships, g.queue.LeadershipOf(s.node, p))
	}
	r.paused = g.queue.IsPausedAt(s.node, g.Name)
	s.last = r
	g.requests = append(g.requests, r)
	return r
}

// Answered records a response without an error for the whole request.
func (r *ShareRequest) Answered() {
	q := r.session.group.queue
	r.answered = q.history.Now()
	r.session.openUntil = r.sent
	r.paused = r.paused && q.IsPausedAt(r.session.node, r.session.group.Name)
	for i, p := range r.session.topic.Partitions[:len(r.leaderships)] {
		if r.leaderships[i] != q.LeadershipOf(r.session.node, p) {
			// The next leader may restore locks whose save the last one could not confirm.
			r.hides = true
			r.leaderships[i] = Leadership{}
			r.hides = r.hides || r.session.group.IsQueue() // the next leader may restore its locks
		}
	}
}

// FetchFailed records that the response has an error instead of a partition's records.
func (r *ShareRequest) FetchFailed() { r.hides = true }

// Delivery is a job that a member has got.
type Delivery struct {
	*Job
	fetch *ShareRequest
	count int
	// IsGap: compaction has removed the record, and Job has only its place.
	IsGap bool
}

func (d *Delivery) leadership() Leadership { return d.fetch.leaderships[d.Partition.Index] }

func (d *Delivery) String() string {
	f := d.fetch
	return fmt.Sprintf("delivery %d of %v (to %s by node %d, from %v to %v)", d.count, d.Job, f.session.member, f.session.node, f.sent, f.answered)
}

// Acquired records a partition's part of the response, and returns its deliveries.
func (r *ShareRequest) Acquired(p *Partition, batches []byte, ranges []message.AcquiredRange) (all []*Delivery) {
	g := r.session.group
	q, jobs := g.queue, map[int64]*Job{}
	q.eachBatch(p, batches, func(b record.Batch) {
		if !b.Attributes().Has(record.Control) {
			q.eachRecord(p, b, func(offset int64, one *record.Record) { jobs[offset] = q.identify(p, offset, one) })
		}
	})
	var gaps []*Delivery
	for _, acquired := range ranges {
		for offset := acquired.First; offset <= acquired.Last; offset++ {
			if jobs[offset] == nil && p.Topic.Compacted && !g.hasRemovalLetters(p.Topic) {
				gaps = append(gaps, &Delivery{Job: &Job{Partition: p, offset: offset}, fetch: r, IsGap: true})
				r.hides = true
				continue
			}
			if jobs[offset] == nil { // a client would acknowledge it as a gap
				q.history.Fail(JobIsNotLost, "%s: %s has acquired offset %d, and the response lacks that record.", p, r.session.member, offset)
				return nil
			}
			d, f := &Delivery{Job: jobs[offset], fetch: r, count: int(acquired.DeliveryCount)}, g.fateOf(jobs[offset])
			f.deliveries = append(f.deliveries, d)
			all = append(all, d)
		}
	}
	if i := slices.IndexFunc(all, func(d *Delivery) bool { return g.priority(d.Job) != g.priority(all[0].Job) }); i >= 0 {
		q.history.Fail(PriorityHolds, "%v has priority %d, and %v in the same response has %d.",
			all[i], g.priority(all[i].Job), all[0].Job, g.priority(all[0].Job))
	}
	r.deliveries = append(r.deliveries, all...)
	r.room -= len(all)
	if r.room < 0 {
		q.history.Fail(LocksAreBounded, "%s: %s has got %d records too many.", p, r.session.member, -r.room)
	}
	return append(all, gaps...)
}

// Verdict is what a member reports about a delivery.
type Verdict struct {
	Kind message.AckType
	// Returned: the job is released because its worker stops. HasError: HandlerError is attached.
	Returned, HasError bool
}

// ack is the acknowledgement of one delivery.
type ack struct {
	*ShareRequest
	of *Delivery
	Verdict
	// confirmed: it is stored. refused: it had no effect. With neither, that is not known.
	confirmed, refused bool
}

// ends reports whether it finishes its job or makes it dead.
func (a *ack) ends() bool { return a.Kind == message.AckAccept || a.Kind == message.AckReject }

// fails reports whether it releases its job as failed.
func (a *ack) fails() bool {
	return a.Kind == message.AckRelease && !a.Returned && (a.HasError || !a.Closes)
}

// Acknowledge adds an acknowledgement to the request.
func (r *ShareRequest) Acknowledge(d *Delivery, v Verdict) {
	a, f := &ack{ShareRequest: r, of: d, Verdict: v}, r.session.group.fateOf(d.Job)
	r.acks = append(r.acks, a)
	f.acks = append(f.acks, a)
}

// Acknowledged records the result of the acknowledgements for a partition.
func (r *ShareRequest) Acknowledged(p *Partition, code message.Code) {
	if code != message.OK {
		r.session.failedAcks = append(r.session.failedAcks, r)
	}
	changed := false
	for _, a := range r.acks {
		if a.of.Partition == p {
			a.confirmed = code == message.OK
			a.refused = code == message.InvalidRecordState
			changed = a.confirmed
		}
	}
	if changed {
		r.session.group.queue.history.changed()
	}
}
