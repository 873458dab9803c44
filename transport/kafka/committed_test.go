package kafka

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

func commitRequest(group string, more ...kmsg.OffsetCommitRequestTopic) *kmsg.OffsetCommitRequest {
	note, instance := "note", "i"
	q := &kmsg.OffsetCommitRequest{Group: group, Generation: 3, MemberID: "m", InstanceID: &instance, RetentionTimeMillis: -1}
	q.Topics = append([]kmsg.OffsetCommitRequestTopic{{Topic: "t", TopicID: idOf("t"), Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 1, Offset: 41, LeaderEpoch: 2, Metadata: &note}}}}, more...)
	return q
}

func fetchRequest(group string, version int16) kmsg.Request {
	member := "m"
	q := &kmsg.OffsetFetchRequest{Group: group, RequireStable: true, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{1, 0}}}}
	q.Groups = []kmsg.OffsetFetchRequestGroup{{Group: group, MemberID: &member, MemberEpoch: 4, Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", TopicID: idOf("t"), Partitions: []int32{1, 0}}}}}
	return q
}

// TestOffsetsAreCommitted checks OffsetCommit in each version. An unknown partition does not affect
// the others (S72), and version 10 has topic ids (S74). Null metadata is stored as an empty string.
func TestOffsetsAreCommitted(t *testing.T) {
	for version := int16(2); version <= 10; version++ {
		want := &message.CommitOffsets{Group: groupIn(here, 0), Member: "m", Generation: 3, AtLeastV9: version >= 9, Offsets: []message.CommittedOffset{
			{Topic: "t", TopicID: idOf("t"), Partition: 1, Offset: 41, LeaderEpoch: 2, Metadata: "note"}, {Topic: "u", TopicID: idOf("u"), Offset: 7, LeaderEpoch: -1}}}
		if version >= 7 {
			want.Instance = "i"
		}
		if version < 6 {
			want.Offsets[0].LeaderEpoch = -1
		}
		q := commitRequest(want.Group,
			kmsg.OffsetCommitRequestTopic{Topic: "nowhere", TopicID: [16]byte{7}, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 0}}},
			kmsg.OffsetCommitRequestTopic{Topic: "u", TopicID: idOf("u"), Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 1}, {Partition: 0, Offset: 7, LeaderEpoch: -1}, {Partition: -1}}})
		h := coordinated(t, func(at message.Address, ask any) any {
			if at != coordinatorAt(here) || !reflect.DeepEqual(ask, want) {
				t.Errorf("version %d: %v was asked\n%+v, not\n%+v", version, at, ask, want)
			}
			return &message.OffsetsCommitted{Codes: []message.Code{message.OffsetMetadataTooLarge, message.OK}}
		})
		r := call(h, q, kmsg.NewPtrOffsetCommitResponse(), version)
		unknown := int16(3)
		if version >= 10 {
			unknown = 100
		}
		if len(r.Topics) != 3 || r.Topics[0].Partitions[0].Partition != 1 || r.Topics[0].Partitions[0].ErrorCode != 12 || r.Topics[1].Partitions[0].ErrorCode != unknown {
			t.Fatalf("version %d: %+v", version, r)
		}
		if ps := r.Topics[2].Partitions; len(ps) != 3 || ps[0].ErrorCode != 3 || ps[1].ErrorCode != 0 || ps[2].ErrorCode != 3 || ps[2].Partition != -1 {
			t.Errorf("version %d: %+v", version, ps)
		}
		if version < 10 && r.Topics[1].Topic != "nowhere" || version >= 10 && r.Topics[2].TopicID != idOf("u") {
			t.Errorf("version %d: %+v", version, r.Topics)
		}
	}
}

// TestCommitsAreRefused checks that an error of the group applies to every partition, except for
// those that do not exist. Without partitions the coordinator gets no request.
func TestCommitsAreRefused(t *testing.T) {
	nowhere := kmsg.OffsetCommitRequestTopic{Topic: "no where", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 0}}}
	for version := int16(2); version <= 9; version++ {
		h := coordinated(t, answering(&message.OffsetsCommitted{Code: message.IllegalGeneration}))
		r := call(h, commitRequest(groupIn(here, 0), nowhere), kmsg.NewPtrOffsetCommitResponse(), version)
		if r.Topics[0].Partitions[0].ErrorCode != 22 || r.Topics[1].Partitions[0].ErrorCode != 3 {
			t.Errorf("version %d: %+v", version, r)
		}
		h = coordinated(t, func(message.Address, any) any {
			t.Error("the coordinator was asked")
			return nil
		})
		q := commitRequest(groupIn(here, 0), nowhere)
		q.Topics = q.Topics[1:]
		if r := call(h, q, kmsg.NewPtrOffsetCommitResponse(), version); r.Topics[0].Partitions[0].ErrorCode != 3 {
			t.Errorf("version %d: %+v", version, r)
		}
	}
	h := coordinated(t, answering(nil))
	h.ask(commitRequest(groupIn(here, 0)), 9, 1)
	if h.asks[0].patience != 6*time.Second {
		t.Errorf("a commit may take %v", h.asks[0].patience)
	}
}

// offsetsIn returns the topics of a response's only group. They are in the group from version 8 on,
// and at the top before.
func offsetsIn(t *testing.T, r *kmsg.OffsetFetchResponse, version int16) []kmsg.OffsetFetchResponseGroupTopic {
	t.Helper()
	if version >= 8 {
		if len(r.Groups) != 1 || r.Groups[0].ErrorCode != 0 {
			t.Fatalf("version %d: %+v", version, r)
		}
		return r.Groups[0].Topics
	}
	var all []kmsg.OffsetFetchResponseGroupTopic
	for _, topic := range r.Topics {
		one := kmsg.OffsetFetchResponseGroupTopic{Topic: topic.Topic}
		for _, p := range topic.Partitions {
			one.Partitions = append(one.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		all = append(all, one)
	}
	return all
}

// TestOffsetsAreFetched checks OffsetFetch in each version. A partition without an offset has
// offset -1, epoch -1 and empty metadata (S73, L3). Version 9 has the member's epoch and version 10
// has topic ids (S74). The response is in the order of the request.
func TestOffsetsAreFetched(t *testing.T) {
	for version := int16(1); version <= 10; version++ {
		want := &message.FetchOffsets{Group: groupIn(here, 0), MemberEpoch: -1, RequireStable: version >= 7, Topics: []message.TopicPartitions{{Topic: "t", Partitions: []int32{1, 0}}}}
		if version >= 9 {
			want.Member = "m"
			want.MemberEpoch = 4
		}
		h := coordinated(t, func(at message.Address, ask any) any {
			want.Client = ask.(*message.FetchOffsets).Client
			if at != coordinatorAt(here) || !reflect.DeepEqual(ask, want) || want.Client == 0 {
				t.Errorf("version %d: %v was asked\n%+v, not\n%+v", version, at, ask, want)
			}
			return &message.OffsetsFetched{Topics: []message.FetchedTopic{{Topic: "t", Offsets: []message.FetchedOffset{{Partition: 1, Offset: 41, LeaderEpoch: 2, Metadata: "note"},
				{Partition: 0, Offset: -1, LeaderEpoch: -1, Code: message.UnstableOffsetCommit}}}}}
		})
		got := offsetsIn(t, call(h, fetchRequest(want.Group, version), kmsg.NewPtrOffsetFetchResponse(), version), version)
		if len(got) != 1 || len(got[0].Partitions) != 2 || version < 10 && got[0].Topic != "t" || version >= 10 && got[0].TopicID != idOf("t") {
			t.Fatalf("version %d: %+v", version, got)
		}
		one, two := got[0].Partitions[0], got[0].Partitions[1]
		if one.Partition != 1 || one.Offset != 41 || *one.Metadata != "note" || one.ErrorCode != 0 || version >= 5 && one.LeaderEpoch != 2 || two.Offset != -1 || two.ErrorCode != 88 || *two.Metadata != "" {
			t.Errorf("version %d: %+v", version, got)
		}
	}
}

// TestAllOffsetsAreFetched checks that null topics mean all offsets from version 2 on (S73). A
// deleted topic has no id, so version 10 leaves it out.
func TestAllOffsetsAreFetched(t *testing.T) {
	for version := int16(2); version <= 10; version++ {
		h := coordinated(t, func(_ message.Address, ask any) any {
			if got := ask.(*message.FetchOffsets); !got.All || got.Topics != nil {
				t.Errorf("version %d: asked %+v", version, got)
			}
			return &message.OffsetsFetched{Topics: []message.FetchedTopic{{Topic: "gone", Offsets: []message.FetchedOffset{{Offset: 1}}}, {Topic: "t", Offsets: []message.FetchedOffset{{Offset: 2}}}}}
		})
		q := fetchRequest(groupIn(here, 0), version).(*kmsg.OffsetFetchRequest)
		q.Topics = nil
		q.Groups[0].Topics = nil
		got := offsetsIn(t, call(h, q, kmsg.NewPtrOffsetFetchResponse(), version), version)
		if version < 10 && (len(got) != 2 || got[0].Topic != "gone" || got[1].Partitions[0].Offset != 2) || version >= 10 && (len(got) != 1 || got[0].TopicID != idOf("t")) {
			t.Errorf("version %d: %+v", version, got)
		}
	}
}

// TestNoOffsetsAreFetched checks that an empty list of topics asks for nothing. Null asks for all.
func TestNoOffsetsAreFetched(t *testing.T) {
	for version := int16(1); version <= 10; version++ {
		h := coordinated(t, func(_ message.Address, ask any) any {
			if got := ask.(*message.FetchOffsets); got.All {
				t.Errorf("version %d: asked %+v", version, got)
			}
			return &message.OffsetsFetched{}
		})
		q := fetchRequest(groupIn(here, 0), version).(*kmsg.OffsetFetchRequest)
		q.Topics = []kmsg.OffsetFetchRequestTopic{}
		q.Groups[0].Topics = []kmsg.OffsetFetchRequestGroupTopic{}
		if got := offsetsIn(t, call(h, q, kmsg.NewPtrOffsetFetchResponse(), version), version); len(got) > 0 {
			t.Errorf("version %d: %+v", version, got)
		}
	}
}

// TestUnknownTopicsAreNotFetched checks that version 10 returns UNKNOWN_TOPIC_ID for an unknown id
// (S74), and the offsets of the other topics in the order of the request.
func TestUnknownTopicsAreNotFetched(t *testing.T) {
	h := coordinated(t, func(_ message.Address, ask any) any {
		if got := ask.(*message.FetchOffsets); len(got.Topics) != 2 || got.Topics[0].Topic != "t" || got.Topics[1].Topic != "u" {
			t.Errorf("asked %+v", got)
		}
		return &message.OffsetsFetched{Topics: []message.FetchedTopic{{Topic: "t", Offsets: []message.FetchedOffset{{Offset: 1}}}, {Topic: "u", Offsets: []message.FetchedOffset{{Offset: 2}}}}}
	})
	q := fetchRequest(groupIn(here, 0), 10).(*kmsg.OffsetFetchRequest)
	q.Groups[0].Topics = []kmsg.OffsetFetchRequestGroupTopic{{TopicID: idOf("t"), Partitions: []int32{0}}, {TopicID: [16]byte{7}, Partitions: []int32{5}}, {TopicID: idOf("u"), Partitions: []int32{0}}}
	got := offsetsIn(t, call(h, q, kmsg.NewPtrOffsetFetchResponse(), 10), 10)
	if len(got) != 3 || got[0].Partitions[0].Offset != 1 || got[2].Partitions[0].Offset != 2 {
		t.Fatalf("%+v", got)
	}
	if p := got[1].Partitions[0]; p.Partition != 5 || p.Offset != -1 || p.LeaderEpoch != -1 || p.ErrorCode != 100 || *p.Metadata != "" {
		t.Errorf("%+v", p)
	}
}

// TestOffsetsOfSeveralGroups checks that each group of a request has an error of its own (S73). The
// groups belong to coordinators on this node and on another.
func TestOffsetsOfSeveralGroups(t *testing.T) {
	for version := int16(8); version <= 10; version++ {
		h := coordinated(t, func(at message.Address, ask any) any {
			if got := ask.(*message.FetchOffsets); at == coordinatorAt(1) {
				return &message.OffsetsFetched{Code: message.UnknownMemberID}
			} else if at != coordinatorAt(here) || got.Group != groupIn(here, 0) {
				t.Errorf("%v was asked %+v", at, got)
			}
			return &message.OffsetsFetched{Topics: []message.FetchedTopic{{Topic: "t", Offsets: []message.FetchedOffset{{Offset: 3}}}}}
		})
		q := fetchRequest(groupIn(there, 0), version).(*kmsg.OffsetFetchRequest)
		for _, group := range []string{groupIn(here, 0), groupIn(1, 0)} {
			next := q.Groups[0]
			next.Group = group
			q.Groups = append(q.Groups, next)
		}
		r := call(h, q, kmsg.NewPtrOffsetFetchResponse(), version)
		for i, want := range []int16{16, 0, 25} {
			if got := r.Groups[i]; got.Group != q.Groups[i].Group || got.ErrorCode != want || (len(got.Topics) > 0) != (want == 0) {
				t.Errorf("version %d: group %d: %+v", version, i, got)
			}
		}
	}
}

// TestErrorsOfOffsetFetch checks that version 1 has errors for each partition only (S73,
// KAFKA-19246). Versions 2 to 7 have one for the response.
func TestErrorsOfOffsetFetch(t *testing.T) {
	for version := int16(1); version <= 7; version++ {
		r := call(coordinated(t, answering(nil)), fetchRequest(groupIn(there, 0), version), kmsg.NewPtrOffsetFetchResponse(), version)
		if version > 1 {
			if r.ErrorCode != 16 || len(r.Topics) > 0 {
				t.Errorf("version %d: %+v", version, r)
			}
			continue
		}
		if ps := r.Topics[0].Partitions; len(ps) != 2 || ps[0].ErrorCode != 16 || ps[0].Partition != 1 || ps[0].Offset != -1 || ps[1].ErrorCode != 16 {
			t.Errorf("version %d: %+v", version, r)
		}
	}
}

// TestOffsetsAreDeleted checks the errors of OffsetDelete (S76). GROUP_SUBSCRIBED_TO_TOPIC is for
// one partition, NON_EMPTY_GROUP for the whole request.
func TestOffsetsAreDeleted(t *testing.T) {
	q := &kmsg.OffsetDeleteRequest{Group: groupIn(1, 0), Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: "nowhere", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}},
		{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1}, {Partition: 2}, {Partition: 0}}}}}
	h := coordinated(t, func(at message.Address, ask any) any {
		if want := (&message.DeleteOffsets{Group: q.Group, Topics: []message.TopicPartitions{{Topic: "t", Partitions: []int32{1, 0}}}}); at != coordinatorAt(1) || !reflect.DeepEqual(ask, want) {
			t.Errorf("%v was asked %+v", at, ask)
		}
		return &message.OffsetsDeleted{Codes: []message.Code{message.GroupSubscribedToTopic, message.OK}}
	})
	r := call(h, q, kmsg.NewPtrOffsetDeleteResponse(), 0)
	if ps := r.Topics[1].Partitions; r.ErrorCode != 0 || r.Topics[0].Partitions[0].ErrorCode != 3 || ps[0].ErrorCode != 86 || ps[1].ErrorCode != 3 || ps[2].ErrorCode != 0 {
		t.Errorf("%+v", r)
	}
	h = coordinated(t, answering(&message.OffsetsDeleted{Code: message.NonEmptyGroup}))
	if r := call(h, q, kmsg.NewPtrOffsetDeleteResponse(), 0); r.ErrorCode != 68 || len(r.Topics) > 0 {
		t.Errorf("%+v", r)
	}
}

// TestRetentionIsPassedOn checks that the coordinator gets the retention that versions 2 to 4 may
// ask for (S75). -1 asks for none.
func TestRetentionIsPassedOn(t *testing.T) {
	for version := int16(2); version <= 5; version++ {
		var got *message.CommitOffsets
		h := coordinated(t, func(_ message.Address, ask any) any {
			got = ask.(*message.CommitOffsets)
			return &message.OffsetsCommitted{Codes: make([]message.Code, len(got.Offsets))}
		})
		for asked, want := range map[int64]time.Duration{-1: 0, 0: time.Millisecond, 60_000: time.Minute} {
			if version > 4 {
				want = 0
			}
			q := commitRequest(groupIn(here, 0))
			q.RetentionTimeMillis = asked
			call(h, q, kmsg.NewPtrOffsetCommitResponse(), version)
			if got.Retention != want {
				t.Errorf("version %d: %d ms became %v, not %v", version, asked, got.Retention, want)
			}
		}
	}
}
