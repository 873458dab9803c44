package workload

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// BackedUpTopic is the name under which a Restorer's pin has its one tier.
const BackedUpTopic = "backed-up"

// restorer backs up the first partition of a tiered topic, and restores it under another name while
// the topic goes on. The new topic takes over the objects, and gets the rest as batches. Then the
// backup is pruned, and a read_committed consumer must find what the backup had.
//
//	hold ─▶ tier ─▶ tail ─▶ pin ─▶ begin ─▶ append, batch by batch ─▶ finish ─▶ prune ─▶ read
type restorer struct {
	connection
	spec   Spec
	source *check.Topic
	bucket logview.Store
	// tier and tail are the backup. end is the offset after it, and leaderEpoch at least that of
	// its batches.
	tier        logview.Tier
	tail        []record.Batch
	end         int64
	leaderEpoch int32
	leader      message.NodeID // of that epoch
	// committed are the batches of the backup that a consumer has yet to get.
	committed []record.Batch
	// next is the offset that is appended or read next.
	next    int64
	healing bool
	waiting string // empty unless the restore has to go on
}

// Start is part of Client.
func (r *restorer) Start() { r.rest(r.hold) }

// Heal is part of Client.
func (r *restorer) Heal() { r.healing = true }

// Stop is part of Client. A hold that is left would stop the collector for an hour.
func (r *restorer) Stop() {
	r.connection.Stop()
	r.mustStore(r.bucket.Delete(remote.HoldPrefix + r.name))
}

// Waiting is part of Client.
func (r *restorer) Waiting() string { return r.waiting }

func (r *restorer) rest(then func()) { r.later(r.pace(r.spec.PaceMillis), then) }

// retry repeats a step that has to succeed in the end.
func (r *restorer) retry(step func(), format string, args ...any) {
	r.waiting = r.name + ": " + fmt.Sprintf(format, args...)
	r.world.Note("%s", r.waiting)
	r.later(r.pace(30), step)
}

func (r *restorer) timeout() time.Duration {
	return time.Duration(r.spec.PatienceMillis) * time.Millisecond
}

// mustStore takes the result of a request to the bucket, whose requests never fail.
func (r *restorer) mustStore(err error) {
	if err != nil {
		r.history.Fail(check.LiveObjectsStay, "%s cannot use the objects of its backup: %v.", r.name, err)
	}
}

func (r *restorer) hold() {
	if r.healing {
		return
	}
	r.mustStore(r.bucket.Put(remote.HoldPrefix+r.name, nil))
	r.anyNode().call(taggedQuery(protocol.BackupTag, cut.Query{Metadata: true}), r.timeout(), func(resp kmsg.Response, _ error) {
		var reply cut.Reply
		if !taggedReply(resp, protocol.BackupTag, &reply) || reply.Metadata == nil {
			r.giveUp()
			return
		}
		p := findTopic(reply.Metadata, r.source.Name).Partitions[0]
		if !p.Tier.HasRecords() {
			r.giveUp()
			return
		}
		r.tier = *p.Tier
		r.tail = nil
		r.end = p.Tier.End
		r.leaderEpoch = p.LeaderEpoch
		r.leader = p.Leader
		r.copyTail()
	})
}

// giveUp ends a backup that has no pin, and begins another one later.
func (r *restorer) giveUp() {
	r.waiting = ""
	r.mustStore(r.bucket.Delete(remote.HoldPrefix + r.name))
	r.Start()
}

// copyTail reads up to the high watermark. The markers of all uploaded transactions are below it.
func (r *restorer) copyTail() {
	if r.leader == message.NoNode {
		r.giveUp()
		return
	}
	req := fetchRequest(r.source.Name, 0, r.end)
	req.Topics[0].Partitions[0].CurrentLeaderEpoch = r.leaderEpoch
	r.toNode(r.leader).call(req, r.timeout(), func(resp kmsg.Response, err error) {
		if err != nil || resp.(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode != 0 {
			r.giveUp()
			return
		}
		p := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		for b := range check.Batches(p.RecordBatches) {
			r.tail = append(r.tail, b)
			r.end = b.NextOffset()
		}
		if r.end < p.HighWatermark {
			r.copyTail()
			return
		}
		r.waiting = r.name + " has no pin"
		r.restAfterDeletion(r.pin)
	})
}

// restAfterDeletion is rest. Every other time it first deletes the uploaded records from their
// topic, and leaves the collector time to find objects that only the backup needs.
func (r *restorer) restAfterDeletion(then func()) {
	if r.oneIn(2) {
		r.rest(then)
		return
	}
	p := r.source.Partitions[0]
	p.DeleteRequested(r.tier.End)
	r.toNode(r.leader).call(deleteRecordsRequest(p, r.tier.End), r.timeout(), func(kmsg.Response, error) { r.later(time.Second, then) })
}

func (r *restorer) pin() {
	var all []record.Batch
	r.mustStore(remote.Scan(r.bucket, &r.tier, 0, func(batches []byte) error {
		all = slices.AppendSeq(all, check.Batches(bytes.Clone(batches)))
		return nil
	}))
	committed, ended := committedBatches(append(all, r.tail...), r.tier.End)
	if !ended { // a new leader's high watermark may be low
		r.giveUp()
		return
	}
	r.committed = committed
	r.mustStore(r.bucket.Put(remote.PinPrefix+r.name, remote.EncodePin(remote.Pin{Tiers: []logview.Tier{r.tier}})))
	r.mustStore(r.bucket.Delete(remote.HoldPrefix + r.name))
	r.world.Note("%s: a backup has %+v, and ends at %d", r.name, r.tier, r.end)
	r.waiting = r.name + " has not begun"
	r.restAfterDeletion(r.begin)
}

// committedBatches returns the batches of a log that read_committed consumers get when its open
// transactions are aborted. It also reports whether all that begin below an offset have ended.
func committedBatches(log []record.Batch, below int64) (committed []record.Batch, ended bool) {
	ended = true
	commits := map[int64]bool{} // by the next marker of each producer
	for _, b := range slices.Backward(log) {
		commit, marked := commits[b.ProducerID()]
		switch a := b.Attributes(); {
		case a.Has(record.Control):
			commits[b.ProducerID()] = isCommitMarker(b)
		case !a.Has(record.Transactional) || commit:
			committed = append(committed, b)
		case !marked && b.BaseOffset() < below:
			ended = false
		}
	}
	slices.Reverse(committed)
	return committed, ended
}

func (r *restorer) topics() *restoring.Topics {
	configs := TieredConfigs()
	configs["segment.bytes"] = "4096"
	configs["retention.ms"] = "-1"
	configs["min.insync.replicas"] = strconv.Itoa(min(max(r.source.Replicas, 1), 2))
	return &restoring.Topics{Backup: r.name, Topics: []restoring.Topic{{Name: r.name, From: BackedUpTopic, Attach: true, Configs: configs,
		ReplicationFactor: int16(max(r.source.Replicas, 1)), Partitions: []restoring.Partition{{LeaderEpoch: r.leaderEpoch}}}}}
}

// query sends a query to any node, and calls then with the code of the reply or of its one topic.
func (r *restorer) query(q restoring.Query, batches []byte, then func(message.Problem, restoring.Reply)) {
	req := taggedQuery(protocol.RestoreTag, q)
	if batches != nil {
		req.UnknownTags.Set(protocol.RestoreBatchesTag, batches)
	}
	r.anyNode().call(req, r.timeout(), func(resp kmsg.Response, _ error) {
		var reply restoring.Reply
		switch {
		case !taggedReply(resp, protocol.RestoreTag, &reply):
			then(message.Problem{Code: message.RequestTimedOut}, reply)
		case len(reply.Problems) > 0:
			then(reply.Problems[0], reply)
		default:
			then(reply.Problem, reply)
		}
	})
}

func (r *restorer) begin() {
	r.query(restoring.Query{Begin: r.topics()}, nil, func(p message.Problem, _ restoring.Reply) {
		switch {
		case p.Code == message.OK:
			r.next = r.tier.End
			r.appendNext()
		// A node stays drained.
		case p.Code == message.InvalidReplicationFactor && r.healing && r.source.MayMove:
			r.waiting = ""
		default:
			r.retry(r.begin, "the restore does not begin: %+v", p)
		}
	})
}

// appendNext sends a few batches from where the last reply had the log end.
func (r *restorer) appendNext() {
	rest := slices.DeleteFunc(slices.Clone(r.tail), func(b record.Batch) bool { return b.BaseOffset() < r.next })
	n := min(len(rest), 1+r.chance.IntN(1+len(r.tail)/2))
	a := &restoring.Append{Topic: r.name, Source: restoring.Source(r.name, BackedUpTopic), From: r.next, Last: n == len(rest)}
	r.query(restoring.Query{Append: a}, slices.Concat(rest[:n]...), func(p message.Problem, reply restoring.Reply) {
		if p.Code != message.OK {
			r.retry(r.appendNext, "the batches from %d on are not restored: %+v", r.next, p)
			return
		}
		r.next = reply.End
		// Only a request without batches shows that an earlier one was not cut short.
		if n == 0 && reply.End == a.From {
			r.finish()
			return
		}
		r.appendNext()
	})
}

func (r *restorer) finish() {
	r.query(restoring.Query{Finish: r.topics()}, nil, func(p message.Problem, _ restoring.Reply) {
		if p.Code != message.OK {
			r.retry(r.finish, "the restore does not finish: %+v", p)
			return
		}
		r.world.Note("%s: the restore is finished", r.name)
		r.mustStore(r.bucket.Delete(remote.PinPrefix + r.name))
		r.next = r.tier.Start
		r.rest(r.read)
	})
}

// read reads the restored topic as a read_committed consumer.
func (r *restorer) read() {
	if r.next >= r.end {
		if len(r.committed) > 0 {
			r.history.Fail(check.RestoredIsTheBackup, "%s lacks the batch at offset %d.", r.name, r.committed[0].BaseOffset())
		}
		r.waiting = ""
		return
	}
	req := fetchRequest(r.name, 0, r.next)
	req.IsolationLevel = 1
	r.anyNode().call(req, r.timeout(), func(resp kmsg.Response, err error) {
		if err != nil {
			r.retry(r.read, "the restored topic cannot be read: %v", err)
			return
		}
		p := &resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if code := message.Code(p.ErrorCode); code == message.CorruptMessage || code == message.OffsetOutOfRange && r.singleNode() {
			r.history.Fail(check.RestoredIsTheBackup, "%s refuses offset %d with code %d.", r.name, r.next, code)
		}
		if len(p.RecordBatches) == 0 {
			r.later(r.pace(10), r.read)
			r.waiting = fmt.Sprintf("%s is read up to %d of %d, with code %d", r.name, r.next, r.end, p.ErrorCode)
			return
		}
		r.next = eachCommitted(p, r.next, r.checkBatch)
		r.read()
	})
}

func (r *restorer) checkBatch(b record.Batch) {
	if len(r.committed) == 0 || r.committed[0].BaseOffset() != b.BaseOffset() || !bytes.Equal(r.committed[0].Records(), b.Records()) {
		r.history.Fail(check.RestoredIsTheBackup, "%s shows a batch at offset %d, which is not the backup's next committed one.",
			r.name, b.BaseOffset())
		return
	}
	r.committed = r.committed[1:]
}
