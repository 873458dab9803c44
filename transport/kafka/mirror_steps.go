package kafka

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// mirrorStepTimeout is how long a partition or the controller may take for a step of a mirror.
const mirrorStepTimeout = 5 * time.Second

// mirrorStep is a DescribeCluster that has a mirroring.Query.
type mirrorStep struct {
	*Request
	envelope *envelope
}

func refuseMirrorStep(c stage.Context, q ownRequest, p message.Problem) {
	reply := mirroring.Reply{Problem: p}
	if p.Code == message.NotController { // it answers a query for a cut, which gets the time
		reply.Now = c.Now()
	}
	mirrorStep(q).reply(c, reply)
}

func (q mirrorStep) reply(c stage.Context, reply mirroring.Reply) {
	reply.Leader = q.Image.Leader
	q.envelope.respondLarge(c, q.Request, reply)
}

// cut is served by one node, so that commits are paused for one series of cuts only.
func (q mirrorStep) cut(c stage.Context, query *mirroring.Query) {
	reply := mirroring.Reply{Now: c.Now()}
	cut, err := q.conn.opts.Mirrors.Cut()
	isWithheld := cut != nil && !query.Cut.TakesPartial && cut.IsPartial()
	if cut != nil && !isWithheld && !cut.Time.Equal(query.Cut.Known) {
		v := q.viewer()
		reply.Cut = v.withVisibleState(v.visibleCut(cut), cut, query.Cut.Known)
	}
	if err != nil || isWithheld {
		reply.CutError = "a partition or a coordinator has no leader, or the cluster is too busy: see `troupe doctor` there"
	}
	q.reply(c, reply)
}

func (q mirrorStep) progress(c stage.Context, query *mirroring.Query) {
	q.reply(c, mirroring.Reply{Progress: q.conn.opts.Mirrors.Progress(*query.Progress)})
}

func (q mirrorStep) setMirror(c stage.Context, query *mirroring.Query) {
	q.decide(c, query.Set, 1)
}

func (q mirrorStep) alterTopics(c stage.Context, query *mirroring.Query) {
	q.decide(c, query.Topics, len(query.Topics.Topics))
}

func (q mirrorStep) commitCut(c stage.Context, query *mirroring.Query) {
	q.decide(c, query.CommitCut, 1)
}

func (q mirrorStep) decide(c stage.Context, ask any, count int) {
	askController(c, q.Request, ask, mirrorStepTimeout, func(c stage.Context, results *message.Results, p message.Problem) {
		q.reply(c, mirroring.Reply{Problems: problems(results, p, count)})
	})
}

// checkedAppend is an append with its batches.
type checkedAppend struct {
	mirroring.Append
	batches  []byte
	isStream bool
	err      error
}

// appendAll checks the batches off the actor, and then has each partition append its own.
func (q mirrorStep) appendAll(c stage.Context, query *mirroring.Query) {
	appends, batches := query.Appends, q.conn.opts.Mirrors.TakeBatches(query.Ticket)
	all, size := make([]checkedAppend, len(appends)), 0
	for i, a := range appends {
		all[i].Append = a
		if i < len(batches) {
			all[i].batches = batches[i]
		}
		if a.Bytes != len(all[i].batches) {
			q.reply(c, mirroring.Reply{Problem: message.Problem{Code: message.InvalidRequest, Message: "The query lacks the batches that it names."}})
			return
		}
		size += a.Bytes
		if t := q.Image.TopicByID(a.Partition.Topic); t != nil && t.Mirror != nil {
			all[i].isStream = slices.ContainsFunc(t.Mirror.Settings, func(e message.ConfigEntry) bool { return e.Name == "nats.stream" || e.Name == "nats.subjects" })
		}
	}
	check := func() any {
		for i := range all {
			a := &all[i]
			a.err = restoring.Adopt(a.batches)
			if a.err == nil {
				a.err = mirroring.Check(a.batches, a.isStream)
			}
		}
		return nil
	}
	q.Offload(c, time.Duration(size), check, func(c stage.Context, _ any) {
		results := make([]mirroring.Appended, len(all))
		g := newFanIn(func(c stage.Context) { q.reply(c, mirroring.Reply{Appended: results}) })
		for i := range all {
			g.pending++
			q.append(c, &all[i], func(c stage.Context, result mirroring.Appended) {
				results[i] = result
				g.arrived(c)
			})
		}
		g.allAsked(c)
	})
}

func (q mirrorStep) append(c stage.Context, a *checkedAppend, then func(stage.Context, mirroring.Appended)) {
	_, p := q.Image.Partition(a.Partition)
	switch {
	case p == nil || !p.IsLeader(q.Node()):
		then(c, mirroring.Appended{Problem: message.Problem{Code: message.NotLeaderOrFollower}})
		return
	case a.err != nil:
		then(c, mirroring.Appended{Problem: message.Problem{Code: message.InvalidRecord, Message: a.err.Error()}})
		return
	}
	at, ask := message.PartitionAt(q.Node(), a.Partition), &message.MirrorBatches{LeaderEpoch: a.LeaderEpoch, From: a.From, Batches: a.batches}
	q.Ask(c, at, ask, mirrorStepTimeout, func(c stage.Context, answer any) {
		m, ok := answer.(*message.Appended)
		switch {
		case !ok:
			then(c, mirroring.Appended{Problem: noAnswerProblem(answer)})
		case m.Code != message.OK:
			then(c, mirroring.Appended{Problem: message.Problem{Code: m.Code, Message: m.Message}})
		case a.From < 0:
			q.readLast(c, at, m.BaseOffset, then)
		case a.LogStart > 0:
			q.moveLogStart(c, at, a.LogStart, mirroring.Appended{End: m.BaseOffset}, then)
		default:
			then(c, mirroring.Appended{End: m.BaseOffset})
		}
	})
}

func (q mirrorStep) moveLogStart(c stage.Context, at message.Address, start int64, result mirroring.Appended, then func(stage.Context, mirroring.Appended)) {
	q.Ask(c, at, &message.DeleteRecords{Offset: start, OfMirror: true}, mirrorStepTimeout, func(c stage.Context, answer any) {
		result.Problem = noAnswerProblem(answer)
		if m, ok := answer.(*message.RecordsDeleted); ok {
			result.Problem = message.Problem{Code: m.Code}
		}
		then(c, result)
	})
}

// readLast finds the last record of a log, which clients may not be able to read yet.
func (q mirrorStep) readLast(c stage.Context, at message.Address, end int64, then func(stage.Context, mirroring.Appended)) {
	view, _ := c.Published(at).(logview.View)
	switch {
	case view == nil || view.Bounds().LogEnd < end:
		then(c, mirroring.Appended{Problem: message.Problem{Code: message.OffsetNotAvailable}})
		return
	case view.Bounds().LogStart >= end:
		then(c, mirroring.Appended{End: end})
		return
	}
	q.Offload(c, 100*time.Microsecond, func() any {
		var digests []mirroring.Digest
		b, err := view.ReadBatch(end-1, end, []byte{})
		if damage, damaged := errors.AsType[*logview.Damaged](err); damaged {
			return damage
		}
		if b != nil && err == nil {
			digests, err = mirroring.AppendDigests(nil, b)
		}
		result := mirroring.Appended{End: end}
		if err != nil {
			result.Problem = message.Problem{Code: message.KafkaStorageError, Message: err.Error()}
		} else if len(digests) > 0 {
			result.Last = new(digests[len(digests)-1])
		}
		return result
	}, func(c stage.Context, result any) {
		if damage, damaged := result.(*logview.Damaged); damaged {
			c.Send(at, damage)
			problem := message.Problem{Code: message.KafkaStorageError, Message: damage.Error()}
			result = mirroring.Appended{End: end, Problem: problem}
		}
		then(c, result.(mirroring.Appended))
	})
}
