package workload

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sim/check"
)

// queueOperator changes a share group and its topic while the workers run, one thing at a time.
type queueOperator struct {
	groupClient
	queue *check.Queue
	rules *check.ShareGroup
	// doing is the action under way; empty between two.
	doing string
	// hasPaused: it has sent its only pause. A second one could overtake the resumption.
	hasPaused             bool
	hasRecreated, healing bool
}

// The actions of a QueueOperator. They are part of stored scenarios.
const (
	PauseQueue    = "pause"
	PurgeQueue    = "purge"
	CancelJob     = "cancel"
	RetryJobs     = "retry"
	StopWorkers   = "stop-workers"
	ResetQueue    = "reset"
	AddPartition  = "add-partition"
	RecreateTopic = "recreate"
)

// outageMillis is the average length of a pause, and of a time without workers.
const outageMillis = 500

func newQueueOperator(w World, h *check.History, s Spec) *queueOperator {
	return &queueOperator{groupClient: newGroupClient(w, h, s), queue: h.Queue, rules: h.Queue.Group(s.Group)}
}

// Start is part of Client.
func (o *queueOperator) Start() { o.scheduleNext() }

// Heal is part of Client.
func (o *queueOperator) Heal() { o.healing = true }

// Waiting is part of Client.
func (o *queueOperator) Waiting() string {
	if o.doing == "" {
		return ""
	}
	return o.name + " has not finished the action " + o.doing
}

func (o *queueOperator) scheduleNext() {
	o.doing = ""
	o.later(o.pace(o.spec.PaceMillis), func() {
		if !o.healing {
			o.act(o.spec.Actions[o.chance.IntN(len(o.spec.Actions))])
		}
	})
}

func (o *queueOperator) act(action string) {
	o.doing = action
	o.world.Note("%s: %s", o.name, action)
	j := o.recentJob()
	switch {
	case j == nil:
		o.scheduleNext()
	case action == PauseQueue && !o.hasPaused:
		o.hasPaused = true
		o.setPaused("true", func() { o.later(o.pace(outageMillis), o.keepResumed) })
		o.scheduleNext()
	case action == PurgeQueue:
		o.purge()
	case action == CancelJob:
		o.command(&check.QueueCommand{Action: protocol.CancelJob, Job: j, Discard: o.oneIn(4)}, nil)
	case action == RetryJobs:
		o.command(&check.QueueCommand{Action: protocol.RetryJobs, Job: []*check.Job{j, nil}[o.chance.IntN(2)]}, nil)
	case action == StopWorkers:
		o.rules.Stopped = true
		o.later(o.pace(outageMillis), o.startWorkers)
	case action == ResetQueue:
		o.rules.Stopped = true
		o.reset(j.Partition, o.chance.Int64N(j.Offset()+2))
	case action == AddPartition && len(o.queue.Topic.Partitions) < queuePartitionsMax:
		o.addPartition()
	case action == RecreateTopic && !o.hasRecreated:
		o.hasRecreated = true
		o.recreateTopic()
	default:
		o.scheduleNext()
	}
}

// recentJob draws one of the last jobs, rather one with a delay; nil if it finds none.
func (o *queueOperator) recentJob() (found *check.Job) {
	jobs := o.queue.Jobs()
	for range min(len(jobs), 5) {
		j := jobs[len(jobs)-1-o.chance.IntN(min(len(jobs), 20))]
		if j.Offset() >= 0 && j.Partition.Topic == o.queue.Topic && (found == nil || j.DelayMillis > 0) {
			found = j
		}
	}
	return found
}

func (o *queueOperator) startWorkers() {
	o.rules.Stopped = false
	o.scheduleNext()
}

func (o *queueOperator) setPaused(value string, then func()) {
	change := configResource(kmsg.ConfigResourceTypeGroupConfig, o.rules.Name, value, protocol.QueuePaused)
	o.anyNode().call(alterConfigsRequest(change), o.requestTimeout(), func(kmsg.Response, error) { then() })
}

// keepResumed ends the pause, however late it takes effect.
func (o *queueOperator) keepResumed() {
	again := func() { o.later(o.pace(100), o.keepResumed) }
	if o.queue.IsPausedAt(o.target(), o.rules.Name) {
		o.setPaused("false", again)
		return
	}
	again()
}

// askCoordinator sends a request to the group's coordinator. then gets nil without a response.
func (o *queueOperator) askCoordinator(req kmsg.Request, then func(kmsg.Response)) {
	o.coordinatorNode = 0
	o.findCoordinator(func(found bool) {
		if !found {
			then(nil)
			return
		}
		o.coordinator().call(req, o.requestTimeout(), func(r kmsg.Response, _ error) { then(r) })
	})
}

func (o *queueOperator) change(q protocol.QueueChange, then func(protocol.QueueChanged)) {
	q.Group = o.rules.Name
	o.askCoordinator(taggedQuery(protocol.QueueChangeTag, q), func(r kmsg.Response) {
		var reply protocol.QueueChanged
		if !taggedReply(r, protocol.QueueChangeTag, &reply) {
			reply.Code = int16(message.RequestTimedOut)
		}
		o.world.Note("%s: %s of %v: %+v", o.name, q.Action, q.Job, reply)
		then(reply)
	})
}

// purge purges the jobs of a preview, a while after it.
func (o *queueOperator) purge() {
	o.change(protocol.QueueChange{Action: protocol.PurgeJobs, DryRun: true}, func(preview protocol.QueueChanged) {
		t := o.queue.Topic
		ends := preview.Ends[message.TopicID(t.ID).String()]
		if preview.Code != 0 || len(ends) != len(t.Partitions) {
			o.scheduleNext()
			return
		}
		c := &check.QueueCommand{Action: protocol.PurgeJobs, Discard: o.oneIn(4), Below: map[*check.Partition]int64{}}
		for i, p := range t.Partitions {
			c.Below[p] = ends[i]
		}
		o.later(o.pace(100), func() { o.command(c, preview.Ends) })
	})
}

func (o *queueOperator) command(c *check.QueueCommand, ends protocol.QueueEnds) {
	q := protocol.QueueChange{Action: c.Action, Discard: c.Discard, Ends: ends}
	if j := c.Job; j != nil {
		q.Job = &protocol.QueuedJob{Topic: j.Partition.Topic.Name, Partition: j.Partition.Index, Offset: j.Offset()}
	}
	o.rules.Command(c)
	o.change(q, func(reply protocol.QueueChanged) {
		switch message.Code(reply.Code) {
		case message.OK:
			o.rules.Confirmed(c, reply.InFlight)
		case message.InvalidRecordState:
			o.rules.Refused(c)
		}
		o.scheduleNext()
	})
}

// reset sets a partition's start offset as soon as the workers have left.
func (o *queueOperator) reset(p *check.Partition, offset int64) {
	c := &check.QueueCommand{Action: check.ResetOffsets, Discard: true, Below: map[*check.Partition]int64{p: offset}}
	o.rules.Command(c)
	o.alterOffsets([]*check.Partition{p}, offset, func(code message.Code) {
		switch code {
		case message.NonEmptyGroup:
			o.rules.Refused(c)
			o.later(o.pace(100), func() { o.reset(p, offset) })
			return
		case message.OK:
			o.rules.Confirmed(c, 0)
		}
		o.startWorkers()
	})
}

func (o *queueOperator) alterOffsets(partitions []*check.Partition, offset int64, then func(message.Code)) {
	topic := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: o.queue.Topic.Name}
	for _, p := range partitions {
		one := kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p.Index, StartOffset: offset}
		topic.Partitions = append(topic.Partitions, one)
	}
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = o.rules.Name
	req.Topics = append(req.Topics, topic)
	o.askCoordinator(req, func(r kmsg.Response) {
		code := int16(message.RequestTimedOut)
		if reply, ok := r.(*kmsg.AlterShareGroupOffsetsResponse); ok {
			code = reply.ErrorCode
			for _, t := range reply.Topics {
				for _, p := range t.Partitions {
					code = cmp.Or(code, p.ErrorCode)
				}
			}
		}
		o.world.Note("%s: %v to offset %d: code %d", o.name, partitions, offset, code)
		then(message.Code(code))
	})
}

// DeclareQueue subscribes a group to the empty topic, as "troupe queue create" or a reset does.
func DeclareQueue(w World, h *check.History, group string, done func()) {
	o := newQueueOperator(w, h, Spec{Name: "declare-" + group, Group: group, PatienceMillis: 10_000})
	offset := []int64{0, protocol.QueueStartIfNew}[o.chance.IntN(2)]
	var attempt func()
	attempt = func() {
		o.alterOffsets(o.queue.Topic.Partitions, offset, func(code message.Code) {
			if code != message.OK {
				o.later(o.pace(20), attempt)
				return
			}
			o.Stop()
			done()
		})
	}
	attempt()
}
