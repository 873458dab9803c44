package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

const (
	// queueChangeBytesMax has room for the ends of shareCallsMax partitions.
	queueChangeBytesMax = 2 << 20
	// queueStepsTime is for how long leaders are asked to continue. It leaves the last step the time
	// to answer within shareCallsTimeout.
	queueStepsTime = 15 * time.Second
)

// queueChange is one protocol.QueueChange. A purge first fixes its end in every partition, so that
// neither a new leader nor the client's next try takes a later record.
type queueChange struct {
	shareCalls
	envelope *envelope
	query    *protocol.QueueChange
	action   message.ShareAction
	topics   []*image.Topic
	reply    protocol.QueueChanged
}

func refuseQueueChange(c stage.Context, q ownRequest, p message.Problem) {
	q.envelope.respondLarge(c, q.Request, protocol.QueueChanged{Code: int16(p.Code), Message: p.Message})
}

func onQueueChange(q ownRequest, c stage.Context, query *protocol.QueueChange) {
	right := kmsg.ACLOperationDelete
	if query.Action == protocol.RetryJobs {
		right = kmsg.ACLOperationRead
	}
	action, invalid := shareActionOf(query)
	if p := cmp.Or(q.checkShareGroup(c, right, query.Group), invalid); p.Code != message.OK {
		refuseQueueChange(c, q, p)
		return
	}
	h := &queueChange{shareCalls: shareCalls{r: q.Request}, envelope: q.envelope, query: query, action: action}
	ask := &message.FindShareTopics{Group: query.Group}
	q.findShareTopics(c, ask, func(c stage.Context, found *message.ShareTopicsFound) {
		p := found.Problem
		if p.Code == message.OK {
			p = h.selectTopics(c, found.Topics)
		}
		if p.Code != message.OK {
			refuseQueueChange(c, q, p)
			return
		}
		if !query.DryRun {
			q.auditChange(right, kmsg.ACLResourceTypeGroup, query.Group, h.auditText(), &q.envelope.outcome)
		}
		h.findEnds(c)
		h.run(c, h.apply)
	})
}

func shareActionOf(q *protocol.QueueChange) (action message.ShareAction, p message.Problem) {
	switch {
	case q.Job != nil && (q.Job.Topic == "" || (q.Topic != "" && q.Topic != q.Job.Topic)):
		p = invalidShareRequest(fmt.Sprintf("The job %s is not in the topic %.249q.", jobID(q.Job), q.Topic))
	case q.Action == protocol.PurgeJobs && q.Job == nil:
		action = message.PurgeRecords
	case q.Action == protocol.CancelJob && q.Job != nil:
		action = message.CancelRecord
	case q.Action == protocol.RetryJobs && q.Job != nil:
		action = message.RetryRecord
	case q.Action == protocol.RetryJobs:
		action = message.RetryRecords
	default:
		const text = "The action %.40q is not retry, purge without a job, or cancel with a job."
		p = invalidShareRequest(fmt.Sprintf(text, q.Action))
	}
	return action, p
}

func jobID(j *protocol.QueuedJob) string {
	return fmt.Sprintf("%.249s/%d@%d", j.Topic, j.Partition, j.Offset)
}

func (h *queueChange) auditText() string {
	text := fmt.Sprintf("%s the jobs of %s", h.query.Action, cmp.Or(h.query.Topic, "all topics"))
	if h.query.Job != nil {
		text = fmt.Sprintf("%s the job %s", h.query.Action, jobID(h.query.Job))
	}
	if h.query.Discard {
		text += " without dead letters"
	}
	return text
}

// selectTopics finds those of the group's topics that are changed. The client must be allowed to
// read them all.
func (h *queueChange) selectTopics(c stage.Context, ids []message.TopicID) message.Problem {
	name, job, subject := h.query.Topic, h.query.Job, fmt.Sprintf("topic %.249s", h.query.Topic)
	if job != nil {
		name, subject = job.Topic, "job "+jobID(job)
	}
	if name != "" {
		t, code := h.r.findTopic(c, kmsg.ACLOperationRead, name, message.TopicID{}, false)
		switch {
		case code != message.OK && code != message.UnknownTopicOrPartition:
			return refusal(code)
		case t == nil || !slices.Contains(ids, t.ID) || (job != nil && t.Partition(job.Partition) == nil):
			return invalidShareRequest(fmt.Sprintf("The queue %s has no %s.", h.query.Group, subject))
		}
		ids = []message.TopicID{t.ID}
	}
	partitions := 0
	for _, id := range ids {
		t := h.r.Image.TopicByID(id)
		if t == nil {
			continue
		}
		if code := h.r.checkTopic(c, kmsg.ACLOperationRead, t.Name); code != message.OK {
			return message.Problem{Code: code, Message: "The change needs the right to read the queue's topics."}
		}
		if t.IsMirrored() && t.Partition(0).IsLimited() {
			return message.Problem{Code: message.PolicyViolation,
				Message: "The topic " + t.Name + " is a mirror's copy: change the queue at its source."}
		}
		h.topics = append(h.topics, t)
		partitions += len(t.Partitions)
	}
	if partitions > shareCallsMax {
		return tooManyShareCalls
	}
	return message.Problem{}
}

// findEnds queues a dry run in each partition, if the change is a purge without ends.
func (h *queueChange) findEnds(c stage.Context) {
	h.reply.Ends = h.query.Ends
	if h.action != message.PurgeRecords || h.query.Ends != nil {
		return
	}
	h.reply.Ends = protocol.QueueEnds{}
	for _, t := range h.topics {
		ends := make([]int64, len(t.Partitions))
		h.reply.Ends[t.ID.String()] = ends
		for i := range int32(len(ends)) {
			ask := h.newAsk(t, i, -1)
			ask.DryRun = true
			h.add(c, ask, func(_ stage.Context, answer any, p message.Problem) {
				h.noteProblem(p)
				if m, ok := answer.(*message.ShareChanged); ok {
					ends[i] = m.End
				}
			})
		}
	}
}

func (h *queueChange) newAsk(t *image.Topic, partition int32, offset int64) *message.ChangeShare {
	return &message.ChangeShare{Partition: t.PartitionID(partition), Group: h.query.Group, Action: h.action,
		Offset: offset, Discard: h.query.Discard, DryRun: h.query.DryRun}
}

// apply makes the change, unless an end is missing.
func (h *queueChange) apply(c stage.Context) {
	if h.reply.Code != 0 {
		h.reply.Ends = nil
		h.finish(c)
		return
	}
	for _, t := range h.topics {
		job, ends := h.query.Job, h.reply.Ends[t.ID.String()]
		for i := range int32(len(t.Partitions)) {
			switch {
			case h.action == message.RetryRecords:
				h.addStep(c, h.newAsk(t, i, 0))
			case h.action == message.PurgeRecords && int(i) < len(ends) && ends[i] > 0:
				h.addStep(c, h.newAsk(t, i, ends[i]))
			case job != nil && job.Partition == i:
				h.addStep(c, h.newAsk(t, i, job.Offset))
			}
		}
	}
	h.done = h.finish
	h.sendMore(c)
}

func (h *queueChange) addStep(c stage.Context, ask *message.ChangeShare) {
	h.add(c, ask, func(c stage.Context, answer any, p message.Problem) {
		m, ok := answer.(*message.ShareChanged)
		if !ok {
			h.noteProblem(p)
			return
		}
		h.reply.Changed += m.Changed
		switch {
		case !m.More:
			h.reply.InFlight += m.InFlight
		case c.Now().Sub(h.began) < queueStepsTime:
			h.addStep(c, ask)
		default:
			h.noteProblem(message.Problem{Code: message.RequestTimedOut,
				Message: "The backlog is still being read: repeat the request to continue."})
		}
	})
}

func (h *queueChange) noteProblem(p message.Problem) {
	if h.reply.Code == 0 {
		h.reply.Code = int16(p.Code)
		h.reply.Message = p.Message
	}
}

func (h *queueChange) finish(c stage.Context) {
	// After any other error, some partitions may have changed.
	if code := message.Code(h.reply.Code); code == message.OK || code == message.InvalidRecordState {
		h.envelope.outcome = h.reply.Code
	}
	h.envelope.respondLarge(c, h.r, h.reply)
}
