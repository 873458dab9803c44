package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

func (w *world) describeStreams() kmsg.StreamsGroupDescribeResponseGroup {
	ask := &message.DescribeStreamsGroups{Groups: []string{"g"}, WithNodes: true}
	return answer[*message.StreamsGroupsDescribed](w.harness, ask).Groups[0]
}

func asInstance(instance string, q *streamsRequest) *streamsRequest {
	q.InstanceID = &instance
	return q
}

func staticLeave(id, instance string) *streamsRequest {
	return asInstance(instance, &streamsRequest{Group: "g", MemberID: id, MemberEpoch: message.StaticLeaveMemberEpoch})
}

func codeOfBeat(r *streamsResponse) message.Code { return message.Code(r.ErrorCode) }

// twoStaticMembers returns a stable group of the members a and b, which are the instances A and B.
func twoStaticMembers(t *testing.T) (w *world, a, b *streamsResponse) {
	w = newWorld(t, map[string]string{"group.streams.max.size": "2"})
	w.setStreamsTopics(2)
	a = w.streamsBeat(asInstance("A", streamsJoin("a", "p", wordCount())))
	b = w.streamsBeat(asInstance("B", streamsJoin("b", "q", wordCount())))
	w.pass(3 * time.Second)
	return w, w.streamsBeat(following(a)), w.streamsBeat(following(b))
}

func TestAStaticStreamsMemberRestartsWithoutARebalance(t *testing.T) {
	w, a, b := twoStaticMembers(t)
	again := asInstance("B", streamsJoin("c", "q", wordCount()))
	expect(t, "a second process of the instance", codeOfBeat(w.streamsBeat(again)), message.UnreleasedInstanceID)
	expect(t, "the epoch of one that leaves", w.streamsBeat(staticLeave("b", "B")).MemberEpoch, -2)
	expect(t, "its late heartbeat", codeOfBeat(w.streamsBeat(following(b))), message.FencedMemberEpoch)
	expect(t, "its late commit", w.commitAs("b", b.MemberEpoch, 1), message.UnknownMemberID)
	w.compact()
	w.failOver()
	expect(t, "the instance after a failover", *w.describeStreams().Members[1].InstanceID, "B")

	c := w.streamsBeat(again)
	expect(t, "the tasks of its successor in a full group", activeOf(c), activeOf(b))
	expect(t, "its epoch", c.MemberEpoch, b.MemberEpoch)
	expect(t, "its commit", w.commitAs("c", c.MemberEpoch, 1), message.OK)
	next := w.streamsBeat(following(a))
	expect(t, "the other member notices nothing", next.MemberEpoch == a.MemberEpoch && next.ActiveTasks == nil, true)
	expect(t, "the predecessor", codeOfBeat(w.streamsBeat(asInstance("B", following(b)))), message.FencedInstanceID)
	expect(t, "its leave", codeOfBeat(w.streamsBeat(staticLeave("b", "B"))), message.FencedInstanceID)
	expect(t, "an unknown instance", codeOfBeat(w.streamsBeat(staticLeave("c", "C"))), message.UnknownMemberID)
	w.failOver()
	expect(t, "the state", w.listed(), "streams Stable")
}

func TestAStaticStreamsMemberThatStaysAwayLosesItsTasks(t *testing.T) {
	w, a, _ := twoStaticMembers(t)
	w.streamsBeat(staticLeave("b", "B"))
	w.pass(40 * time.Second)
	expect(t, "new tasks within its session", activeOf(w.streamsBeat(following(a))), "")
	w.pass(6 * time.Second)
	expect(t, "the tasks after it", activeOf(w.streamsBeat(following(a))), "0_0 0_1 1_0 1_1")
}

func TestNoTaskIsLostIfAReplacementIsPartlyWritten(t *testing.T) {
	for written := range 7 {
		w, a, _ := twoStaticMembers(t)
		w.streamsBeat(staticLeave("b", "B"))
		before := len(w.log)
		w.streamsBeat(asInstance("B", streamsJoin("c", "q", wordCount())))
		w.log = w.log[:before+written]
		w.failOver()
		w.streamsBeat(following(a))
		tasks := 0
		for _, m := range w.describeStreams().Members {
			tasks += len(taskNames(m.TargetAssignment.ActiveTasks))
		}
		expect(t, "the tasks in the targets", tasks, 4)
	}
}

func TestAStoppedStaticApplicationStartsAnew(t *testing.T) {
	w, _, _ := twoStaticMembers(t)
	fatal := staticLeave("a", "A")
	fatal.ShutdownApplication = true
	w.streamsBeat(fatal)
	w.streamsBeat(staticLeave("b", "B"))
	other := wordCount()
	other.Subtopologies = other.Subtopologies[:1]
	other.Subtopologies[0].RepartitionSinkTopics = nil
	c := w.streamsBeat(asInstance("A", streamsJoin("c", "p", other)))
	expect(t, "another topology runs, and need not shut down", activeOf(c)+" "+statusOf(c), "0_0 0_1 []")
}

func TestMembersAreAskedForTheTopologysDescription(t *testing.T) {
	w, a, b := twoStaticMembers(t)
	nodes := []kmsg.TopologyDescriptionNode{{Name: "source", NodeType: 1, SourceTopics: []string{"t"}}}
	q := kmsg.StreamsGroupTopologyDescriptionUpdateRequest{TopologyDescription: kmsg.TopologyDescription{
		Subtopologies: []kmsg.TopologyDescriptionSubtopology{{SubtopologyID: "0", Nodes: nodes}}}}
	send := func(member string, epoch int32, encoded []byte) message.Code {
		ask := &message.SetTopologyDescription{Group: "g", Member: member, TopologyEpoch: epoch, Encoded: encoded}
		return answer[*message.TopologyDescriptionSet](w.harness, ask).Code
	}
	isAsked := func() bool { return w.streamsBeat(following(a)).TopologyDescriptionRequired }
	expect(t, "a member is asked", b.TopologyDescriptionRequired, true)
	expect(t, "a stranger", send("x", 0, q.AppendTo(nil)), message.UnknownMemberID)
	expect(t, "another topology", send("a", 1, q.AppendTo(nil)), message.InvalidRequest)
	expect(t, "the status without one", w.describeStreams().TopologyDescriptionStatus, 1)
	expect(t, "a member", send("a", 0, q.AppendTo(nil)), message.OK)
	expect(t, "asked afterwards", isAsked(), false)
	expect(t, "the node", w.describeStreams().TopologyDescription.Subtopologies[0].Nodes[0].Name, "source")
	w.failOver()
	expect(t, "asked after a failover", isAsked(), true)
	expect(t, "one that is too large", send("a", 0, make([]byte, w.limits.BatchBytesMax+1)), message.InvalidRequest)
	expect(t, "asked after that", isAsked(), false)
	expect(t, "its status", w.describeStreams().TopologyDescriptionStatus, 2)
}
