package workload

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sim/check"
)

// workerSession is a worker's share session at one node, on a connection of its own. It has one
// request in flight at most. Unless the worker resumes, it acknowledges only what it has got on
// that connection.
type workerSession struct {
	*worker
	to *connection
	// record is nil while no session is open. connNumber is the connection on which it was opened.
	record       *check.ShareSession
	topic        *check.Topic
	connNumber   int
	sessionEpoch int32
	// fetched are the partitions that the node fetches for the session.
	fetched []int32
	// held are the jobs without an acknowledgement, by partition and offset.
	held []*heldJob
	// busy: a request is in flight, or the next one is scheduled.
	busy bool
}

// heldJob is a job that is being worked on.
type heldJob struct {
	*check.Delivery
	// doneAt is when it is acknowledged, and renewAt when its lock is renewed next; 0: never.
	doneAt, renewAt time.Duration
}

// partitionAcks has a request's acknowledgements for each partition.
type partitionAcks map[int32][]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

const (
	// sessionPoll is the longest rest of a session with jobs.
	sessionPoll = 100 * time.Millisecond
	// stallMax is the longest lock that a worker lets expire.
	stallMax = 2 * time.Second
)

func (s *workerSession) wake() {
	if !s.busy {
		s.step()
	}
}

func (s *workerSession) stepAfter(d time.Duration) { s.later(d, s.step) }

// abandon closes the connection, which releases the session's jobs.
func (s *workerSession) abandon() {
	s.forget(check.SessionDropped)
	s.to.disconnect(errShut)
}

// noticeLoss ends a session whose connection has ended between two requests.
func (s *workerSession) noticeLoss() {
	if s.record != nil && s.connNumber != s.to.nextConnNumber() {
		s.forget(check.SessionLost)
	}
}

// adoptCarried takes over the jobs of lost sessions in some partitions, and has them renewed.
func (s *workerSession) adoptCarried(partitions []int32) {
	s.carried = slices.DeleteFunc(s.carried, func(j *heldJob) bool {
		if s.sessionEpoch == 0 || j.Partition.Topic != s.topic || !slices.Contains(partitions, j.Partition.Index) {
			return false
		}
		if at, again := s.findHeld(j); !again {
			j.renewAt = s.world.Now()
			s.held = slices.Insert(s.held, at, j)
		}
		return true
	})
}

func (s *workerSession) findHeld(j *heldJob) (at int, found bool) {
	return slices.BinarySearchFunc(s.held, j, func(a, b *heldJob) int {
		return cmp.Or(cmp.Compare(a.Partition.Index, b.Partition.Index), cmp.Compare(a.Offset(), b.Offset()))
	})
}

func (s *workerSession) forget(how check.SessionEnd) {
	if s.record != nil {
		s.record.Ended(how)
	}
	if how == check.SessionLost && s.spec.Resumes {
		s.carried = append(s.carried, s.held...)
	}
	s.record = nil
	s.sessionEpoch = 0
	s.fetched = nil
	s.held = nil
}

// step sends the next request, or rests until there is something to send.
func (s *workerSession) step() {
	s.noticeLoss()
	s.leaveIfClosed()
	partitions, now := s.partitionsAt(s.to.node), s.world.Now()
	s.adoptCarried(partitions)
	closes := s.record != nil && (s.stopping || s.topic != s.queue.Topic)
	isFatal := func(j *heldJob) bool { return j.Poison && (j.doneAt <= now || s.healing) }
	s.busy = closes || len(partitions) > 0 || len(s.held) > 0
	next := now + sessionPoll
	for _, j := range s.held {
		next = min(next, j.doneAt, cmp.Or(j.renewAt, j.doneAt))
	}
	due := len(s.held) > 0 && (next <= now || s.healing)
	switch {
	case !s.busy:
	case slices.ContainsFunc(s.held, isFatal), len(s.held) > 0 && s.hasMishap() && s.oneIn(3):
		s.crash()
		s.busy = false
	case closes, len(s.held) > 0 && s.hasMishap() && s.oneIn(3):
		s.send(nil, true)
	case due && (len(partitions) == 0 || s.oneIn(3)):
		s.send(nil, false)
	case due || len(s.held) == 0 || len(partitions) > 0 && s.spec.Prefetches && len(s.held) <= s.rules.LocksMax && s.oneIn(2):
		s.send(partitions, false)
	default:
		s.stepAfter(next - now)
	}
}

// send sends the acknowledgements that are due. With partitions it also fetches, and with closes it
// ends the session.
func (s *workerSession) send(partitions []int32, closes bool) {
	if s.record == nil {
		s.record = s.rules.NewSession(s.member, s.to.node)
		s.topic = s.queue.Topic
		s.connNumber = s.to.nextConnNumber()
		if s.spec.Software != "" {
			s.nameSoftware(s.to)
		}
	}
	most, limit, epoch := s.spec.Records, 0, s.sessionEpoch
	if s.healing {
		most = 500
	}
	// Only a plain group rounds up to whole batches, and only for a client that has the choice.
	if s.spec.ExactLimit || s.spec.Version < 2 || s.rules.IsQueue() {
		limit = most
	}
	if closes {
		epoch = -1
	}
	sent := s.record.Send(len(partitions) > 0, limit)
	sent.Closes = closes
	acks, renews := s.takeAcks(sent)
	var req kmsg.Request = s.acknowledgeRequest(epoch, acks, renews)
	if len(partitions) > 0 {
		req = s.fetchRequest(partitions, most, acks, renews)
	}
	s.to.call(req, s.requestTimeout()+time.Duration(s.spec.WaitMillis)*time.Millisecond, func(r kmsg.Response, err error) {
		ok := err == nil && s.answered(sent, r)
		if err != nil || closes {
			s.world.Note("%s has ended its session at node %d: %v", s.member, s.to.node, err)
			s.forget(sessionEnd(err))
		}
		if ok {
			s.stepAfter(s.pace(1))
			return
		}
		s.refreshLeaders()
		s.stepAfter(s.pace(50))
	})
}

// sessionEnd returns how a session has ended, by the error of its last request.
func sessionEnd(err error) check.SessionEnd {
	switch err {
	case nil:
		return check.SessionClosed
	case errLost:
		return check.SessionLost
	}
	return check.SessionDropped
}

// takeAcks decides about the jobs that are due, and adds them to the request's record.
func (s *workerSession) takeAcks(sent *check.ShareRequest) (acks partitionAcks, renews bool) {
	now, kept := s.world.Now(), []*heldJob(nil)
	acks = partitionAcks{}
	for _, j := range s.held {
		v := check.Verdict{Kind: message.AckRenew}
		switch {
		case s.healing || j.doneAt <= now:
			v.Kind = s.verdict(j)
			v.HasError = s.spec.Resumes && v.Kind != message.AckAccept && !j.IsGap
		case sent.Closes && s.spec.Resumes:
			v = check.Verdict{Kind: message.AckRelease, Returned: true}
		case j.renewAt != 0 && j.renewAt <= now:
			j.renewAt = now + s.rules.Lock()/2
			renews = true
			kept = append(kept, j)
		default:
			kept = append(kept, j)
			continue
		}
		sent.Acknowledge(j.Delivery, v)
		acks.add(j.Job, v)
	}
	s.held = kept
	if len(acks) > 0 {
		s.world.Note("%s acknowledges at node %d: %v", s.member, s.to.node, acks)
	}
	return acks, renews
}

// add adds the verdict on a job. One with a tag gets a batch of its own.
func (acks partitionAcks) add(j *check.Job, v check.Verdict) {
	next := kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: j.Offset()}
	if v.HasError {
		next.UnknownTags.Set(protocol.JobErrorTag, []byte(j.HandlerError()))
	}
	if v.Returned {
		next.UnknownTags.Set(protocol.JobReturnedTag, nil)
	}
	batches := acks[j.Partition.Index]
	n := len(batches)
	if n == 0 || batches[n-1].LastOffset+1 != j.Offset() || batches[n-1].UnknownTags.Len()+next.UnknownTags.Len() > 0 {
		batches = append(batches, next)
	}
	last := &batches[len(batches)-1]
	last.LastOffset = j.Offset()
	last.AcknowledgeTypes = append(last.AcknowledgeTypes, int8(v.Kind))
	acks[j.Partition.Index] = batches
}

// failingEvery is the number of jobs of which one always fails while the faults last.
const failingEvery = 29

// verdict draws how a job ends. Of a large batch few fail, since each may take a fetch of its own.
func (s *workerSession) verdict(j *heldJob) message.AckType {
	switch {
	case j.IsGap:
		return message.AckGap
	case s.rules.Rejects:
		return message.AckReject
	case s.healing, s.spec.Flawless, j.Headers == 0 && !s.oneIn(10):
		return message.AckAccept
	case j.Number%failingEvery == 0, s.oneIn(6):
		return message.AckRelease
	case s.oneIn(10):
		return message.AckReject
	}
	return message.AckAccept
}

func (s *workerSession) acknowledgeRequest(epoch int32, acks partitionAcks, renews bool) *kmsg.ShareAcknowledgeRequest {
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.Version = s.spec.Version
	req.GroupID = &s.rules.Name
	req.MemberID = new(s.member)
	req.ShareSessionEpoch = epoch
	req.IsRenewAck = renews
	topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: s.topic.ID}
	for _, p := range s.topic.Partitions {
		one := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.Index}
		for _, b := range acks[p.Index] {
			one.AcknowledgementBatches = append(one.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
		}
		if one.AcknowledgementBatches != nil {
			topic.Partitions = append(topic.Partitions, one)
		}
	}
	req.Topics = append(req.Topics, topic)
	return req
}

// fetchRequest names the partitions that are new to the session or have acknowledgements.
func (s *workerSession) fetchRequest(partitions []int32, most int, acks partitionAcks, renews bool) *kmsg.ShareFetchRequest {
	req := kmsg.NewPtrShareFetchRequest()
	req.Version = s.spec.Version
	req.GroupID = &s.rules.Name
	req.MemberID = new(s.member)
	req.ShareSessionEpoch = s.sessionEpoch
	req.IsRenewAck = renews
	if s.spec.ExactLimit {
		req.ShareAcquireMode = 1
	}
	req.MaxBytes = 0
	if !renews {
		req.MaxWaitMillis = int32(s.spec.WaitMillis)
		req.MinBytes = 1
		req.MaxBytes = int32(s.spec.MaxBytes)
		req.MaxRecords = int32(most)
	}
	topic := kmsg.ShareFetchRequestTopic{TopicID: s.topic.ID}
	forgotten := kmsg.ShareFetchRequestForgottenTopicsData{TopicID: s.topic.ID}
	for _, p := range s.topic.Partitions {
		wanted, known := slices.Contains(partitions, p.Index), slices.Contains(s.fetched, p.Index)
		if wanted && !known || acks[p.Index] != nil {
			topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p.Index, AcknowledgementBatches: acks[p.Index]})
		}
		if !wanted && (known || acks[p.Index] != nil) {
			forgotten.Partitions = append(forgotten.Partitions, p.Index)
		}
	}
	req.Topics = append(req.Topics, topic)
	req.ForgottenTopicsData = append(req.ForgottenTopicsData, forgotten)
	s.fetched = partitions
	return req
}

// sessionResponse has what the responses to both requests have in common.
func sessionResponse(r kmsg.Response) (code message.Code, partitions []kmsg.ShareFetchResponseTopicPartition) {
	if fetch, is := r.(*kmsg.ShareFetchResponse); is {
		for _, t := range fetch.Topics {
			partitions = append(partitions, t.Partitions...)
		}
		return message.Code(fetch.ErrorCode), partitions
	}
	acknowledge := r.(*kmsg.ShareAcknowledgeResponse)
	for _, t := range acknowledge.Topics {
		for _, p := range t.Partitions {
			partitions = append(partitions, kmsg.ShareFetchResponseTopicPartition{Partition: p.Partition, AcknowledgeErrorCode: p.ErrorCode})
		}
	}
	return message.Code(acknowledge.ErrorCode), partitions
}

// answered handles a response, and reports whether it had no error.
func (s *workerSession) answered(sent *check.ShareRequest, r kmsg.Response) (ok bool) {
	code, partitions := sessionResponse(r)
	if code != message.OK {
		// A node that was paused may have yet to learn of closed connections.
		if code != message.ShareSessionLimitReached {
			s.history.Fail(check.MembersGoOn, "%s: its share session was refused with code %d.", s.member, code)
		}
		s.abandon()
		return false
	}
	sent.Answered()
	s.sessionEpoch++
	fetchFailed, ackFailed := false, false
	for _, one := range partitions {
		p := s.topic.Partitions[one.Partition]
		var ranges []message.AcquiredRange
		for _, a := range one.AcquiredRecords {
			ranges = append(ranges, message.AcquiredRange{First: a.FirstOffset, Last: a.LastOffset, DeliveryCount: a.DeliveryCount})
		}
		s.world.Note("%s gets from node %d for %s: code %d, code %d for acknowledgements, %v",
			s.member, s.to.node, p, one.ErrorCode, one.AcknowledgeErrorCode, ranges)
		sent.Acknowledged(p, message.Code(one.AcknowledgeErrorCode))
		s.hold(sent.Acquired(p, one.Records, ranges))
		fetchFailed = fetchFailed || one.ErrorCode != 0
		ackFailed = ackFailed || one.AcknowledgeErrorCode != 0
	}
	if fetchFailed {
		sent.FetchFailed()
	}
	// A refusal also undoes valid acknowledgements, whose jobs would stay locked.
	if ackFailed && (s.rules.Lock() > stallMax || s.oneIn(3)) {
		s.abandon()
	}
	return !fetchFailed && !ackFailed
}

// hold begins the work on jobs. A stall lasts beyond their locks, unless they are renewed.
func (s *workerSession) hold(deliveries []*check.Delivery) {
	if len(deliveries) == 0 {
		return
	}
	now, stalls := s.world.Now(), s.hasMishap()
	work := heldJob{doneAt: now + s.pace(s.spec.PaceMillis)}
	if stalls {
		work.doneAt += min(s.rules.Lock(), stallMax) + s.pace(100)
	}
	if stalls && s.spec.Version >= 2 && s.oneIn(2) {
		work.renewAt = now + s.rules.Lock()/2
	}
	// A handler hangs for ever. After the faults only the end of the keep-alive frees its job.
	if s.rules.KeepAliveMillis > 0 && s.healing && !s.hasHung && s.oneIn(8) {
		s.hasHung = true
		deliveries = deliveries[1:]
	}
	for _, d := range deliveries {
		j := &heldJob{Delivery: d, doneAt: work.doneAt, renewAt: work.renewAt}
		if d.Headers > 0 && s.oneIn(15) {
			j.doneAt += s.pace(100)
		}
		if at, again := s.findHeld(j); again {
			s.held[at] = j
		} else {
			s.held = slices.Insert(s.held, at, j)
		}
	}
}
