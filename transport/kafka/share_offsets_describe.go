package kafka

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// describeShareGroupOffsetsAPI serves DescribeShareGroupOffsets, which returns the start offsets of
// share groups (KIP-932, S131). v1 has the lag (KIP-1226). protocol.QueueTag asks for more.
var describeShareGroupOffsetsAPI = api{key: 90, min: 0, max: 1, handle: decoded(onDescribeShareGroupOffsets), schema: "(s (s [4]))"}

// listedRecordsMax is the number of records in a response after which no further partition is
// asked.
const listedRecordsMax = 100_000

// recordStates has the names of message.DeliveryState.
var recordStates = [...]protocol.RecordState{message.RecordReady: protocol.RecordReady, message.RecordDelayed: protocol.RecordDelayed,
	message.RecordBlocked: protocol.RecordBlocked, message.RecordInFlight: protocol.RecordInFlight, message.RecordDead: protocol.RecordDead}

type (
	describedShareTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	describedSharePartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// shareDescription is one DescribeShareGroupOffsets.
type shareDescription struct {
	shareCalls
	// query has the selection of records. detailed is set if the request has protocol.QueueTag.
	query    message.DescribeShare
	detailed bool
	// partitions and records count what the response has.
	partitions, records int
}

func onDescribeShareGroupOffsets(c stage.Context, r *Request, q *kmsg.DescribeShareGroupOffsetsRequest) {
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	resp.Groups = make([]kmsg.DescribeShareGroupOffsetsResponseGroup, len(q.Groups))
	d := &shareDescription{shareCalls: shareCalls{r: r}}
	invalid := d.readQuery(&q.UnknownTags)
	g := newFanIn(func(c stage.Context) { d.run(c, func(c stage.Context) { r.Respond(c, resp) }) })
	for i, group := range q.Groups {
		out := &resp.Groups[i]
		out.GroupID = group.GroupID
		p := r.checkShareGroup(c, kmsg.ACLOperationDescribe, group.GroupID)
		if p.Code == message.OK {
			p = invalid
		}
		if p.Code != message.OK {
			setProblem(&out.ErrorCode, &out.ErrorMessage, p)
			continue
		}
		g.pending++
		r.findShareTopics(c, &message.FindShareTopics{Group: group.GroupID}, func(c stage.Context, found *message.ShareTopicsFound) {
			// As in Kafka, a group that does not exist has no offsets.
			if found.Code == message.OK || found.Code == message.GroupIDNotFound {
				found.Problem = d.addGroup(c, out, group.Topics, found.Topics)
			}
			setProblem(&out.ErrorCode, &out.ErrorMessage, found.Problem)
			g.arrived(c)
		})
	}
	g.allAsked(c)
}

// setProblem sets the error fields of a response.
func setProblem(code *int16, text **string, p message.Problem) {
	*code = int16(p.Code)
	*text = stringOrNil(p.Message)
}

func (d *shareDescription) readQuery(tags *kmsg.Tags) message.Problem {
	var field []byte
	field, d.detailed = protocol.Field(tags, protocol.QueueTag)
	if len(field) == 0 {
		return message.Problem{}
	}
	var q protocol.QueueQuery
	err := json.Unmarshal(field, &q)
	state := slices.Index(recordStates[:], q.State)
	if err != nil || state < 0 || q.MaxRecords < 0 {
		return invalidShareRequest("The query for the records of a share group is invalid.")
	}
	d.query = message.DescribeShare{MaxRecords: min(q.MaxRecords, message.DescribeShareRecordsMax), From: q.From, State: message.DeliveryState(state)}
	return message.Problem{}
}

// addGroup lists the wanted partitions of a group, and queues a call for each that may have state.
// If wanted is nil, they are those of all topics with state that the client may see.
func (d *shareDescription) addGroup(c stage.Context, out *kmsg.DescribeShareGroupOffsetsResponseGroup,
	wanted []kmsg.DescribeShareGroupOffsetsRequestGroupTopic, withState []message.TopicID) message.Problem {
	r := d.r
	if d.partitions > shareCallsMax {
		return tooManyShareCalls
	}
	if wanted == nil {
		wanted = r.visiblePartitions(withState)
	}
	for _, t := range wanted {
		d.partitions += len(t.Partitions)
	}
	if d.partitions > shareCallsMax {
		return tooManyShareCalls
	}
	for _, one := range wanted {
		t, code := r.findTopic(c, kmsg.ACLOperationDescribe, one.Topic, message.TopicID{}, false)
		topic := describedShareTopic{Topic: one.Topic, Partitions: make([]describedSharePartition, len(one.Partitions))}
		if t != nil {
			topic.TopicID = t.PublicID()
		}
		hasState := t != nil && slices.Contains(withState, t.ID)
		for i, index := range one.Partitions {
			to := &topic.Partitions[i]
			*to = describedSharePartition{Partition: index, StartOffset: -1, Lag: -1}
			switch {
			case code == message.TopicAuthorizationFailed:
				setProblem(&to.ErrorCode, &to.ErrorMessage, refusal(code))
			case hasState && t.IsMirrored() && t.Partition(index) != nil && t.Partition(index).IsLimited():
				// Its leader would refuse, and be asked again for seconds.
				setProblem(&to.ErrorCode, &to.ErrorMessage, message.Problem{Code: message.PolicyViolation,
					Message: "The topic is a copy of the mirror " + t.Mirror.Mirror + ". Its share groups begin when it is promoted."})
			case hasState && t.Partition(index) != nil:
				d.addPartition(c, out.GroupID, t.PartitionID(index), to)
			default:
				d.setState(c, to, &message.ShareDescribed{Start: -1, Lag: -1, OldestMillis: -1})
			}
		}
		out.Topics = append(out.Topics, topic)
	}
	return message.Problem{}
}

// visiblePartitions returns all partitions of those topics that exist, and that the client may see.
func (r *Request) visiblePartitions(ids []message.TopicID) (all []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) {
	for _, id := range ids {
		t := r.Image.TopicByID(id)
		if t == nil || r.hidesTopic(t.Name) {
			continue
		}
		one := kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.Name}
		for index := range int32(len(t.Partitions)) {
			one.Partitions = append(one.Partitions, index)
		}
		all = append(all, one)
	}
	return all
}

func (d *shareDescription) addPartition(c stage.Context, group string, id message.PartitionID, to *describedSharePartition) {
	ask := d.query
	ask.Group = group
	ask.Partition = id
	ask.Inspect = true
	d.add(c, &ask, func(c stage.Context, answer any, p message.Problem) {
		setProblem(&to.ErrorCode, &to.ErrorMessage, p)
		if m, ok := answer.(*message.ShareDescribed); ok {
			d.setState(c, to, m)
		}
	})
}

func (d *shareDescription) setState(c stage.Context, to *describedSharePartition, m *message.ShareDescribed) {
	to.StartOffset = m.Start
	to.LeaderEpoch = m.LeaderEpoch
	to.Lag = m.Lag
	if !d.detailed {
		return
	}
	s := protocol.QueueState{Start: m.Start, LeaderEpoch: m.LeaderEpoch, Lag: m.Lag, Ready: m.Ready, Delayed: m.Delayed, Blocked: m.Blocked,
		InFlight: m.InFlight, DeadPending: m.DeadPending, Totals: protocol.QueueTotals(m.Totals), OldestMillis: m.OldestMillis,
		NowMillis: c.Now().UnixMilli(), Indexing: m.Indexing, IndexFull: m.IndexFull, DeadLetterProblem: m.DeadLetterProblem}
	s.HeldBytes = m.HeldBytes
	for _, one := range m.Records {
		record := protocol.QueuedRecord{Offset: one.Offset, Deliveries: one.Deliveries, Priority: one.Priority, UntilMillis: one.UntilMillis, Member: one.Member}
		if one.State >= 0 && int(one.State) < len(recordStates) {
			record.State = recordStates[one.State]
		}
		s.Records = append(s.Records, record)
	}
	to.UnknownTags.Set(protocol.QueueTag, s.Encode())
	d.records += len(m.Records)
	if d.records > listedRecordsMax {
		d.stop = invalidShareRequest(fmt.Sprintf("A response lists about %d records at most: ask for fewer records or partitions.", listedRecordsMax))
	}
}
