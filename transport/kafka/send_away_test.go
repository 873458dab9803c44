package kafka

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/referral"
)

// cutOff returns the image of a node that is isolated.
func cutOff(img *image.Image) *image.Image {
	img = stale(woken(img))
	img.StaleSince = noon.Add(-image.IsolationDelay)
	return img
}

// leading returns an image with a lease, in which this node leads t-0 and all groups.
func leading(more ...message.MetadataRecord) *image.Image {
	all := []message.NodeID{1, 2, 3}
	more = append(more, node(1, "a"), node(2, "b"), node(3, "c"))
	for _, topic := range []string{"t", groupTopic} {
		more = append(more,
			&message.PartitionRecord{Partition: at(topic, 0), Leader: me, LeaderEpoch: epoch, Replicas: all, ISR: all})
	}
	return leased(cluster(map[string]int{"t": 1, groupTopic: 1}, more...), time.Hour)
}

func (h *harness) metadataOf(topic string) *kmsg.MetadataResponse {
	q := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	return call(h, q, kmsg.NewPtrMetadataResponse(), 12)
}

// expectLeader also checks that the client can come back.
func (h *harness) expectLeader(want int32) {
	h.t.Helper()
	r := h.metadataOf("t")
	p := r.Topics[0].Partitions[0]
	if p.Leader != want || p.LeaderEpoch != epoch || len(r.Brokers) != 3 || h.wire.closed {
		h.t.Fatalf("want leader %d; closed: %v, %+v", want, h.wire.closed, r)
	}
}

func (h *harness) expectFetch(offset int64, isolation int8, want message.Code) kmsg.FetchResponseTopicPartition {
	h.t.Helper()
	q := fetchOf(0, 1, "t", 0)
	q.IsolationLevel = isolation
	q.Topics[0].Partitions[0].FetchOffset = offset
	p := call(h, q, kmsg.NewPtrFetchResponse(), 16).Topics[0].Partitions[0]
	if p.ErrorCode != int16(want) || p.CurrentLeader.LeaderID == int32(me) {
		h.t.Fatalf("want code %d: %+v", want, p)
	}
	return p
}

func TestReadersAtTheEndAreReferredAndMayReturn(t *testing.T) {
	for isolation, end := range []int64{5, 3} {
		h, l := newHarness(t, cutOff(leading())), newLog(3, 2)
		l.bounds.LastStableOffset = 3
		h.views[address("t", 0)] = l
		for _, other := range []int32{2, 3, 2} {
			h.expectLeader(1)
			if p := h.expectFetch(0, int8(isolation), message.OK); len(p.RecordBatches) == 0 {
				t.Fatal("the records are not served")
			}
			h.expectFetch(end, int8(isolation), message.OK)
			h.expectLeader(1)
			h.expectFetch(end, int8(isolation), message.NotLeaderOrFollower)
			h.expectLeader(other)
			h.sleep(referral.Length)
		}
	}
}

func TestReadersStayWhereNoOtherNodeHasMore(t *testing.T) {
	for _, img := range []*image.Image{leading(), woken(leading()), cutOff(threeRacks(1, 1))} {
		h := newHarness(t, img)
		h.views[address("t", 0)] = newLog(3)
		for range 3 {
			h.expectFetch(3, 0, message.OK)
		}
	}
}

func TestParkedFetchesOfIdleSessionsAreSentAway(t *testing.T) {
	follower := leased(threeRacks(2, 1, 2, 3), time.Hour)
	for what, c := range map[string]struct {
		before, after *image.Image
		log           *log
	}{
		"a leader":        {leading(), cutOff(leading()), newLog()},
		"a follower":      {follower, cutOff(follower), following(newLog(), 0)},
		"outside the ISR": {follower, with(threeRacks(2, 2, 3), node(4, "d")), following(newLog(), 0)},
	} {
		h := newHarness(t, c.before)
		h.views[address("t", 0)] = c.log
		id := h.begin(0)
		for n := range int32(emptyReadsMax) {
			call(h, inSession(fetchOf(0, 1, "t"), id, n+1), kmsg.NewPtrFetchResponse(), 12)
		}
		h.ask(inSession(fetchOf(60_000, 1, "t"), id, emptyReadsMax+1), 12, 1)
		h.sleep(waitingCheckInterval)
		h.silent()
		h.views[message.BrokerAt(me)] = c.after
		h.sleep(waitingCheckInterval)
		read(h, kmsg.NewPtrFetchResponse(), 12, 1)
		r := call(h, inSession(fetchOf(60_000, 1, "t"), id, emptyReadsMax+2), kmsg.NewPtrFetchResponse(), 12)
		if len(r.Topics) != 1 || r.Topics[0].Partitions[0].ErrorCode != int16(message.NotLeaderOrFollower) {
			t.Errorf("%s: %+v", what, r)
		}
	}
}

func TestAStuckFollowerAlsoRedirectsToTheLeader(t *testing.T) {
	h := newHarness(t, threeRacks(2, 2, 3))
	h.views[address("t", 0)] = following(newLog(3), 3)
	for _, code := range []message.Code{message.OK, message.NotLeaderOrFollower, message.OK} {
		h.expectFetch(3, 0, code)
	}
	if p := h.expectFetch(3, 0, message.OK); p.PreferredReadReplica != 2 {
		t.Errorf("%+v", p)
	}
}

func TestAClientThatInsistsOnTheLatestOffsetIsReferred(t *testing.T) {
	h := newHarness(t, cutOff(leading()))
	h.views[address("t", 0)] = newLog(3)
	for _, leader := range []int32{1, 2} {
		call(h, listOf(0, -1), kmsg.NewPtrListOffsetsResponse(), 7)
		h.expectLeader(leader)
	}
}

func TestProducersAreReferredOnTheirNextConnection(t *testing.T) {
	for _, acks := range []int16{0, 1, -1} {
		sessions := NewSessions(0)
		connect := func() *harness {
			return newHarness(t, cutOff(leading()), func(o *Options) { o.Sessions = sessions })
		}
		connect().ask(produceOf(acks, "t", batch(1)), 9, 1)
		connect().expectLeader(2)
		connect().expectLeader(1)
	}
}

func TestDoubtedRightsChangeNothingAtAnIsolatedNode(t *testing.T) {
	all := rule(kmsg.ACLOperationAll, "t")
	for leader, img := range map[int32]*image.Image{2: leading(all), 1: with(threeRacks(1, 1), all)} {
		h := newHarness(t, cutOff(img), guarded)
		p := call(h, produceOf(1, "t", batch(1)), kmsg.NewPtrProduceResponse(), 9).Topics[0].Partitions[0]
		deleted := call(h, deletion(), kmsg.NewPtrDeleteTopicsResponse(), 5).Topics[0]
		if p.ErrorCode != int16(message.NotLeaderOrFollower) || deleted.ErrorCode == 0 || len(h.asks) > 0 {
			t.Errorf("%+v, %+v, %d asks", p, deleted, len(h.asks))
		}
		h.expectLeader(leader)
	}
}

func TestMembersOfGroupsAreSentAway(t *testing.T) {
	h := newHarness(t, leading())
	h.ask(&kmsg.SyncGroupRequest{Group: "g", MemberID: "m"}, 3, 1)
	brief := stale(leading())
	brief.StaleSince = noon
	h.views[message.BrokerAt(me)] = brief
	h.sleep(waitingCheckInterval)
	h.silent()
	h.sleep(waitingCheckInterval)
	if r := read(h, kmsg.NewPtrSyncGroupResponse(), 3, 1); r.ErrorCode != int16(message.NotCoordinator) {
		t.Errorf("%+v", r)
	}
	var named []int32
	for range 3 {
		r := call(h, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}, kmsg.NewPtrFindCoordinatorResponse(), 3)
		named = append(named, r.NodeID)
		h.sleep(referral.CoordinatorStep)
	}
	if !slices.Equal(named, []int32{2, 3, 2}) {
		t.Errorf("the coordinators are %v", named)
	}
}

func TestAdminRequestsAreSentAway(t *testing.T) {
	h := newHarness(t, leading())
	h.ask(deletion(), 5, 1)
	h.views[message.BrokerAt(me)] = cutOff(leading())
	h.sleep(waitingCheckInterval)
	r := read(h, kmsg.NewPtrDeleteTopicsResponse(), 5, 1).Topics[0]
	if r.ErrorCode != int16(message.NotController) || !strings.Contains(*r.ErrorMessage, "no majority") {
		t.Errorf("%+v", r)
	}
	if id := h.metadataOf("t").ControllerID; id != 2 || h.wire.closed {
		t.Errorf("the controller is %d, closed: %v", id, h.wire.closed)
	}
	h.ask(deletion(), 5, 2)
	if !h.wire.closed {
		t.Error("a client that insists stays")
	}
}

func TestWaitingQueriesOfDeletedTopicsAreSentAway(t *testing.T) {
	img := leased(cluster(nil), time.Hour)
	undelete := &protocol.Undelete{ID: message.TopicID{9}.String(), Name: "u"}
	for _, query := range []protocol.DeletedQuery{{Undelete: undelete}, {List: &protocol.DeletedFilter{}}} {
		h, q := newHarness(t, img), kmsg.NewPtrDescribeClusterRequest()
		body, _ := json.Marshal(query)
		q.UnknownTags.Set(protocol.DeletedTopicsTag, body)
		h.ask(q, 1, 1)
		h.views[message.BrokerAt(me)] = cutOff(img)
		h.sleep(waitingCheckInterval)
		r := read(h, kmsg.NewPtrDescribeClusterResponse(), 1, 1)
		body, _ = protocol.Field(&r.UnknownTags, protocol.DeletedTopicsTag)
		var reply protocol.DeletedReply
		if err := json.Unmarshal(body, &reply); err != nil || reply.Code != int16(message.NotController) {
			t.Errorf("%+v: %s, %v", query, body, err)
		}
	}
}

func TestOnlyReadersMayKeepAskingForAnUnknownTopic(t *testing.T) {
	for _, reads := range []bool{false, true} {
		h := newHarness(t, cutOff(leading()))
		h.views[address("t", 0)] = newLog(3)
		if reads {
			h.expectFetch(0, 0, message.OK)
		}
		for range vainLookupsMax {
			h.metadataOf("newer")
		}
		if h.wire.closed == reads {
			t.Errorf("it reads: %v, closed: %v", reads, h.wire.closed)
		}
	}
}
