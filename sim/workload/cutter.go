package workload

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
)

// cutter takes cuts through the first topic of a chain as "troupe backup create" does, and checks
// that they tear no transaction. It rests between its steps, so that commits can interfere.
//
//	metadata ─▶ pause ─▶ the end of each partition ─▶ resume ─▶ metadata ─▶ read up to the ends
type cutter struct {
	chainClient
	token uint64
	// ends are those of this cut, by partition.
	ends []cut.Bounds
	// drained and unbroken are the coordinators that have granted the pause and confirmed it.
	drained, unbroken []cut.Coordinator
	logs              []cutLog
}

// cutLog is a partition up to the last valid cut.
type cutLog struct {
	next      int64
	open      map[int64][]int64 // the numbers of open transactions, by producer
	committed []int64
}

func newCutter(w World, h *check.History, s Spec) *cutter {
	c := &cutter{chainClient: newChainClient(w, h, s)}
	for range c.chain.Partitions {
		c.logs = append(c.logs, cutLog{open: map[int64][]int64{}})
	}
	c.start = func() {
		if !c.healing {
			c.locate(nil, c.pause)
		}
	}
	return c
}

// Start is part of Client.
func (c *cutter) Start() { c.later(c.pace(c.spec.PaceMillis), c.start) }

// Waiting is part of Client.
func (c *cutter) Waiting() string { return "" }

// taggedQuery returns a DescribeCluster with a query of a backup or a restore.
func taggedQuery(tag uint32, query any) *kmsg.DescribeClusterRequest {
	req := kmsg.NewPtrDescribeClusterRequest()
	encoded, _ := json.Marshal(query) // queries are plain data
	req.UnknownTags.Set(tag, encoded)
	return req
}

// taggedReply decodes the reply to a taggedQuery, and reports whether the response has one.
func taggedReply(r kmsg.Response, tag uint32, reply any) bool {
	a, ok := r.(*kmsg.DescribeClusterResponse)
	if !ok {
		return false
	}
	value, found := protocol.Field(&a.UnknownTags, tag)
	return found && json.Unmarshal(value, reply) == nil
}

func (c *cutter) query(to *connection, q cut.Query, then func(cut.Reply)) {
	sendRequest(&c.chainClient, to, taggedQuery(protocol.BackupTag, q), func(r *kmsg.DescribeClusterResponse) {
		var reply cut.Reply
		if !taggedReply(r, protocol.BackupTag, &reply) || reply.Problem.Code != message.OK {
			c.restart()
			return
		}
		then(reply)
	})
}

// queryAll sends a query to all nodes at once, and collects the coordinators of their replies.
func (c *cutter) queryAll(q cut.Query, into *[]cut.Coordinator, then func()) {
	*into = nil
	left := c.world.Nodes()
	for i := range message.NodeID(left) {
		c.query(c.connectionTo(firstNode+i), q, func(r cut.Reply) {
			*into = append(*into, r.Coordinators...)
			left--
			if left == 0 {
				then()
			}
		})
	}
}

func (c *cutter) pause() {
	c.query(c.anyNode(), cut.Query{Metadata: true}, func(r cut.Reply) {
		in := findTopic(r.Metadata, c.input(0).topic)
		if in == nil {
			c.restart()
			return
		}
		c.token++
		c.ends = nil
		// Often too short.
		longest := time.Duration(1+c.chance.IntN(4*c.spec.PaceMillis)) * time.Millisecond
		pause := func() {
			c.queryAll(cut.Query{Pause: &cut.Pause{Token: c.token, For: longest}}, &c.drained, func() { c.takeEnd(in.ID) })
		}
		if c.oneIn(2) {
			pause()
			return
		}
		c.chain.AtNextCommit(func() { c.schedule(1, pause) }) // while its markers are written
	})
}

func findTopic(m *cut.Metadata, name string) *cut.Topic {
	if i := slices.IndexFunc(m.Topics, func(t cut.Topic) bool { return t.Name == name }); i >= 0 {
		return &m.Topics[i]
	}
	return nil
}

// takeEnd asks for the end of the next partition.
func (c *cutter) takeEnd(topic message.TopicID) {
	id := message.PartitionID{Topic: topic, Index: int32(len(c.ends))}
	c.query(c.connectionTo(c.leaders[c.input(len(c.ends))]), cut.Query{Bounds: cut.Records}, func(r cut.Reply) {
		i := slices.IndexFunc(r.Bounds, func(b cut.Bounds) bool { return b.Partition == id.String() })
		if i < 0 {
			c.restart()
			return
		}
		c.ends = append(c.ends, r.Bounds[i])
		if len(c.ends) < len(c.logs) {
			c.schedule(c.spec.PaceMillis, func() { c.takeEnd(topic) })
			return
		}
		c.queryAll(cut.Query{Resume: c.token}, &c.unbroken, c.confirm)
	})
}

// confirm goes on if the ends and the pauses are those of the present leaders.
func (c *cutter) confirm() {
	c.query(c.anyNode(), cut.Query{Metadata: true}, func(r cut.Reply) {
		valid := findTopic(r.Metadata, message.TransactionStateTopic) != nil
		for _, t := range r.Metadata.Topics {
			for i, p := range t.Partitions {
				switch one := (cut.Coordinator{Partition: int32(i), LeaderEpoch: p.LeaderEpoch}); t.Name {
				case message.TransactionStateTopic:
					valid = valid && slices.Contains(c.drained, one) && slices.Contains(c.unbroken, one)
				case c.input(0).topic:
					valid = valid && c.ends[i].LeaderEpoch == p.LeaderEpoch
				}
			}
		}
		if !valid {
			c.restart()
			return
		}
		c.readToEnds()
	})
}

// readToEnds reads what the cut has more than the last one, and checks it.
func (c *cutter) readToEnds() {
	var committed []int64
	for i := range c.logs {
		l := &c.logs[i]
		committed = append(committed, l.committed...)
		if l.next >= c.ends[i].End {
			continue
		}
		of := c.input(i)
		sendRequest(&c.chainClient, c.connectionTo(c.leaders[of]), fetchRequest(of.topic, of.index, l.next), func(r *kmsg.FetchResponse) {
			if p := r.Topics[0].Partitions[0]; p.ErrorCode == 0 && !c.healing {
				l.replay(p.RecordBatches, c.ends[i].End)
				c.readToEnds()
				return
			}
			c.restart()
		})
		return
	}
	c.world.Note("%s: a cut ends at %+v", c.name, c.ends)
	c.chain.CheckCut(committed)
	c.schedule(c.spec.PaceMillis, c.start)
}

// replay takes the batches below an offset.
func (l *cutLog) replay(batches []byte, end int64) {
	for b := range check.Batches(batches) {
		if b.BaseOffset() >= end {
			return
		}
		l.next = b.NextOffset()
		id := b.ProducerID()
		if !b.Attributes().Has(record.Control) {
			l.open[id] = append(l.open[id], numbersOf(b, 0)...)
			continue
		}
		if isCommitMarker(b) {
			l.committed = append(l.committed, l.open[id]...)
		}
		delete(l.open, id)
	}
}

func isCommitMarker(b record.Batch) bool {
	m, err := record.ParseControl(b)
	return err == nil && m.Type == record.Commit
}
