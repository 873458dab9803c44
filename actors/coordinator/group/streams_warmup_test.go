package group

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

// scaling is a group in which a has run all tasks of four partitions, and b has just joined.
type scaling struct {
	*world
	version int16
	// latest has the epoch and the tasks of each member.
	latest map[string]*streamsResponse
}

func newScaling(t *testing.T, version int16, warmups string) *scaling {
	s := &scaling{version: version, latest: map[string]*streamsResponse{}, world: newWorld(t, map[string]string{
		"group.streams.initial.rebalance.delay.ms": "0", "group.streams.num.warmup.replicas": warmups,
		"group.streams.task.offset.interval.ms": "15000"})}
	s.setStreamsTopics(4)
	for _, id := range []string{"a", "b"} {
		q := streamsJoin(id, id, wordCount())
		q.Version = version
		s.latest[id] = s.streamsBeat(q)
	}
	s.settle()
	return s
}

func (s *scaling) beat(id string, offsets, ends []kmsg.TaskOffset) {
	q := following(s.latest[id])
	q.Version = s.version
	q.TaskOffsets = offsets
	q.TaskEndOffsets = ends
	r := s.streamsBeat(q)
	expect(s.t, "a heartbeat", codeOfBeat(r), message.OK)
	if r.ActiveTasks != nil {
		s.latest[id] = r
	}
	s.latest[id].MemberEpoch = r.MemberEpoch
}

func (s *scaling) settle() {
	for range 4 {
		for _, id := range []string{"a", "b"} {
			if s.latest[id] != nil {
				s.beat(id, nil, nil)
			}
		}
	}
}

// report has b report its position in a changelog of a million records.
func (s *scaling) report(partition int32, offset int64) {
	at := func(n int64) []kmsg.TaskOffset {
		return []kmsg.TaskOffset{{SubtopologyID: "1", Partition: partition, Offset: n}}
	}
	s.beat("b", at(offset), at(1_000_000))
	s.settle()
}

func (s *scaling) tasksOf(id string) string {
	return activeOf(s.latest[id]) + " | " + strings.Join(taskNames(s.latest[id].WarmupTasks), " ")
}

func TestATaskMovesWhenItsWarmupHasCaughtUp(t *testing.T) {
	s := newScaling(t, 1, "1")
	expect(t, "tasks without state move at once", s.tasksOf("b"), "0_2 0_3 | 1_2")
	expect(t, "the others keep running", s.tasksOf("a"), "0_0 0_1 1_0 1_1 1_2 1_3 | ")
	expect(t, "the lag that the client waits for", s.latest["b"].AcceptableRecoveryLag, 10_000)
	s.failOver()
	s.report(2, 989_999)
	s.pass(35 * time.Second)
	s.settle()
	expect(t, "while it lags", s.tasksOf("b"), "0_2 0_3 | 1_2")
	expect(t, "the described offset", s.describeStreams().Members[1].TaskOffsets[0].Offset, 989_999)
	s.report(2, 990_000)
	expect(t, "once it has caught up", s.tasksOf("b"), "0_2 0_3 1_2 | 1_3")
	s.report(3, 1_000_000)
	expect(t, "in the end", s.tasksOf("a")+s.tasksOf("b"), "0_0 0_1 1_0 1_1 | 0_2 0_3 1_2 1_3 | ")
	expect(t, "the state", s.listed(), "streams Stable")
}

func TestWarmupsHoldBackNoTaskWithoutAReason(t *testing.T) {
	const balanced = "0_2 0_3 1_2 1_3 | "
	expect(t, "without the setting", newScaling(t, 1, "0").tasksOf("b"), balanced)
	expect(t, "a client before Kafka 4.4", newScaling(t, 0, "2").tasksOf("b"), balanced)

	s := newScaling(t, 1, "2")
	expect(t, "two at a time", s.tasksOf("b"), "0_2 0_3 | 1_2 1_3")
	s.pass(30 * time.Second)
	s.settle()
	expect(t, "without reports", s.tasksOf("b"), balanced)

	s = newScaling(t, 1, "2")
	s.apply(&message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceGroup, Name: "g"},
		Key: "streams.num.warmup.replicas", Value: new("0")})
	s.settle()
	expect(t, "after they are switched off", s.tasksOf("b"), balanced)

	s = newScaling(t, 1, "2")
	s.streamsBeat(&streamsRequest{Group: "g", MemberID: "a", MemberEpoch: message.LeaveMemberEpoch})
	delete(s.latest, "a")
	s.settle()
	expect(t, "after the other member has left", s.tasksOf("b"), "0_0 0_1 0_2 0_3 1_0 1_1 1_2 1_3 | ")
}
