package check

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
)

// Check judges all that has happened. logs has the batches of every partition of both topics from
// its start on. drainedTo has for each partition of jobs the offset below which all groups have
// reported everything as finished.
func (q *Queue) Check(logs map[*Partition][]byte, drainedTo []int64) {
	q.logs = make([][]*Job, len(q.Topic.Partitions))
	for _, p := range q.Topic.Partitions {
		q.readJobs(p, logs[p])
	}
	q.addRemovedJobs()
	for _, g := range q.Groups {
		g.findUnseen()
	}
	for _, p := range q.DeadLetters.Partitions {
		q.eachBatch(p, logs[p], func(b record.Batch) { q.eachRecord(p, b, q.readLetter) })
	}
	for _, j := range q.jobs {
		q.checkKept(j)
	}
	for _, g := range q.Groups {
		for i, log := range q.logs {
			g.checkFinished(log[:min(int64(len(log)), drainedTo[i])])
		}
		g.checkDeliveries()
	}
}

// readJobs reads the final log of a partition.
func (q *Queue) readJobs(p *Partition, batches []byte) {
	var log []*Job
	open := map[int64][]*Job{} // by producer id
	q.eachBatch(p, batches, func(b record.Batch) {
		if b.BaseOffset() != int64(len(log)) && !q.removesJobs() {
			q.history.Fail(OffsetsWithoutGap, "%s: offset %d was expected and %d found.", p, len(log), b.BaseOffset())
		}
		q.eachRecord(p, b, func(offset int64, r *record.Record) {
			var j *Job
			if b.Attributes().Has(record.Control) {
				for _, ended := range open[b.ProducerID()] {
					ended.committed = bytes.Equal(r.Key, commitMarkerKey)
				}
				delete(open, b.ProducerID())
			} else {
				j = q.identify(p, offset, r)
			}
			log = withJobAt(log, offset, j)
			if j == nil {
				return
			}
			j.inLog = true
			j.committed = !j.Transactional
			if j.Transactional {
				open[b.ProducerID()] = append(open[b.ProducerID()], j)
			}
		})
	})
	q.logs[p.Index] = log
}

func withJobAt(log []*Job, offset int64, j *Job) []*Job {
	log = append(log, make([]*Job, max(int(offset)+1-len(log), 0))...)
	log[offset] = j
	return log
}

// addRemovedJobs adds to the logs the jobs that retention or compaction has removed.
func (q *Queue) addRemovedJobs() {
	for _, j := range q.jobs {
		if !q.removesJobs() || j.Partition.Topic != q.Topic || j.offset < 0 ||
			q.jobAt(j.Partition.Index, j.offset) != nil {
			continue
		}
		j.committed = !j.Transactional || j.acked != never
		q.logs[j.Partition.Index] = withJobAt(q.logs[j.Partition.Index], j.offset, j)
	}
}

// jobAt returns the job at an offset of a partition; nil if none is known.
func (q *Queue) jobAt(partition int32, offset int64) *Job {
	if log := q.logs[partition]; offset < int64(len(log)) {
		return log[offset]
	}
	return nil
}

// commitMarkerKey is the key of a commit marker: version 0 and type 1.
var commitMarkerKey = []byte{0, 0, 0, 1}

// checkKept checks that the log has a job that was acknowledged or delivered. A write without a
// response may have arrived after the log was read.
func (q *Queue) checkKept(j *Job) {
	switch {
	case q.mayHaveLostRecords(), j.Partition.Topic == q.deleted:
	case j.acked != never && !j.committed:
		q.history.Fail(AckedIsKept, "%v was acknowledged at %v, and is not committed in the log.", j, j.acked)
	case j.offset >= 0 && j.offset < int64(len(q.logs[j.Partition.Index])) &&
		q.jobAt(j.Partition.Index, j.offset) != j:
		q.history.Fail(ReadIsKept, "%v was delivered, and the log has another record there.", j)
	}
}

// letter is a record of the dead-letter topic.
type letter struct {
	record.Record
	// about has the headers that the broker has added, and own counts the others.
	about map[string]string
	own   int
}

func (l letter) reason() string { return l.about[protocol.DeadMessageHeader] }

// number returns the value of a header; -1 if it is no number.
func (l letter) number(header string) int {
	n, err := strconv.Atoi(l.about[header])
	if err != nil {
		return -1
	}
	return n
}

// readLetter adds a dead letter to the fate of its job. After a loss of records it may be about an
// earlier job at the same offset.
func (q *Queue) readLetter(at int64, r *record.Record) {
	l := letter{Record: *r, about: map[string]string{}}
	for headers, one := r.Headers, (record.Header{}); headers.Next(&one); {
		if bytes.HasPrefix(one.Key, []byte(protocol.DeadHeaderPrefix)) {
			l.about[string(one.Key)] = string(one.Value)
		} else {
			l.own++
		}
	}
	g, index, offset := q.Group(l.about[protocol.DeadGroupHeader]), l.number(protocol.DeadPartitionHeader), l.number(protocol.DeadOffsetHeader)
	if g == nil || !g.DeadLetters || l.about[protocol.DeadTopicHeader] != q.Topic.Name || index < 0 || index >= len(q.logs) || offset < 0 {
		q.history.Fail(LetterIsRight, "The letter at offset %d has the headers %v.", at, l.about)
		return
	}
	if q.deleted != nil && l.about[protocol.DeadTopicIDHeader] == message.TopicID(q.deleted.ID).String() {
		return
	}
	j := q.jobAt(int32(index), int64(offset))
	if j == nil && (offset >= len(q.logs[index]) || q.removesJobs()) {
		return
	}
	if j != nil {
		g.fateOf(j).letters = append(g.fateOf(j).letters, l)
		g.checkBlame(j, l)
	}
	if wrong := g.wrongLetter(j, l); wrong != "" && !q.mayHaveLostRecords() {
		q.history.Fail(LetterIsRight, "Group %s: the letter about offset %d of partition %d %s: %v.", g.Name, offset, index, wrong, l.about)
	}
}

// checkBlame checks a letter about the delivery limit against the failures of its job.
func (g *ShareGroup) checkBlame(j *Job, l letter) {
	q := g.queue
	if l.reason() != protocol.DeadExhausted || q.mayHaveLostRecords() {
		return
	}
	if most := g.failuresAtMost(j, q.sinceStart(l.Timestamp)+q.skew()); most < g.DeliveryLimit {
		q.history.Fail(JobDiesOfItsOwn, "Group %s: %v is dead after at most %d of %d failures: %v.",
			g.Name, j, most, g.DeliveryLimit, g.fateOf(j).deliveries)
	}
}

// wrongLetter returns what is wrong with a letter; empty if nothing is.
func (g *ShareGroup) wrongLetter(j *Job, l letter) string {
	reason, deliveries := l.reason(), l.number(protocol.DeadDeliveriesHeader)
	accepted := func(a *ack) bool { return a.Kind == message.AckAccept && a.confirmed && g.metLock(a) }
	reportsError := func(a *ack) bool {
		return a.Kind == message.AckReject && a.HasError && a.confirmed && g.metLock(a)
	}
	text, by := l.about[protocol.DeadErrorHeader], g.queue.sinceStart(l.Timestamp)+g.queue.skew()
	switch {
	// The outcome of a removed transaction may be unknown.
	case j == nil, !g.reads(j) && (j.inLog || j.commitRequested == never):
		return "names no record of the group"
	case !g.mayBeDead(j, reason, timeSpan{-never, by}):
		return "has no such reason"
	case slices.ContainsFunc(g.fateOf(j).acks, accepted) && !g.mayHaveGoneBack(j.Partition):
		return "names an accepted record"
	case text != "" && text != j.HandlerError():
		return "has the error of another job"
	case text == "" && slices.ContainsFunc(g.fateOf(j).acks, reportsError) && !g.mayHaveGoneBack(j.Partition):
		return "lacks its handler's error"
	case deliveries < 0, deliveries > g.deliveriesAtMost(j, by),
		reason == protocol.DeadExhausted && deliveries < g.DeliveryLimit:
		return "has a wrong delivery count"
	case g.CopiesRecords && (!bytes.Equal(l.Key, j.Key) || !bytes.Equal(l.Value, j.Value()) || l.own != j.Headers):
		return "lacks a part of its record"
	case !g.CopiesRecords && (l.Key != nil || l.Value != nil || l.own > 0):
		return "has a part of its record"
	}
	return ""
}
