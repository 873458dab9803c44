package message

import (
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func everyRecord() []MetadataRecord {
	value := "v"
	id := TopicID{1, 2, 3}
	return []MetadataRecord{
		&ClusterRecord{ID: "abc"},
		&TopicRecord{Name: "T", ID: id, Internal: true},
		&PartitionRecord{Partition: PartitionID{Topic: id, Index: 7}, Leader: NoNode, LeaderEpoch: 3, PartitionEpoch: 1 << 30, Replicas: []NodeID{1, 2},
			ISR: []NodeID{2}, ELR: []NodeID{1}, LastKnownELR: []NodeID{4}, Adding: []NodeID{5}, Removing: []NodeID{6, 0}},
		&TopicRemoved{ID: id},
		&RestoreRecord{Topic: id, Source: "b/t", Restoring: true},
		&ConfigRecord{Resource: Resource{Kind: ResourceGroup, Name: "g"}, Key: "k", Value: &value},
		&ConfigRecord{Resource: Resource{Kind: ResourceBroker}, Key: "k"},
		&BrokerRecord{Node: 3, Epoch: 1 << 40, Incarnation: id, Rack: "r", Fenced: true,
			Endpoints: []Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 9092, Protocol: "SSL"}, {}}},
		&FenceRecord{Node: 3, Epoch: 9, Fenced: true},
		&DrainRecord{Node: 3, Epoch: 9, Draining: true},
		&DirectoryRecord{Node: 3, Epoch: 9, Directory: id},
		&BrokerRemoved{Node: 3},
		&FeatureRecord{Name: "f", Level: -2, Gone: true},
		&ProducerIDsRecord{Next: 1 << 50},
		&NodeIDsRecord{Next: 7},
		&ACLRecord{ACL: ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypePrefixed, Name: "t", Principal: "User:a", Host: "*",
			Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeDeny}, Gone: true},
		&PartitionRecord{Leader: 1, Replicas: []NodeID{1, 2}, Placement: PlacedExplicitly},
		&PartitionRecord{Leader: 1, Replicas: []NodeID{1, 2}, Emptied: []NodeID{2}},
		&PartitionRecord{Leader: 1, LeaderEpoch: 7, Replicas: []NodeID{1},
			Unclean: UncleanElections{{3, 1000, ElectionBase{true, 2, 50}}, {7, 2000, ElectionBase{}}}},
		&DelegationTokenRecord{DelegationToken: DelegationToken{ID: "i", Owner: "User:a", Requester: "User:b", Renewers: []string{"User:c"}, Issued: 1, Expires: 2, MaxExpires: 3}, Gone: true},
		&SCRAMRecord{SCRAMCredential: SCRAMCredential{User: "a", Mechanism: SCRAMSHA512, Iterations: 4096, Salt: "\x00\xff", StoredKey: "s", ServerKey: "k"}, Gone: true},
		&QuotaRecord{Entity: QuotaEntity{{Type: "client-id"}, {Type: "user", Name: &value}}, QuotaOp: QuotaOp{Key: "request_percentage", Value: 12.5, Remove: true}},
		&MirrorRecord{Mirror: Mirror{Name: "m", ID: id, Version: 1 << 40, State: MirrorPaused, Definition: "{}", SourceCluster: "c", HasCuts: true,
			ACLs:        []ACL{{ResourceType: kmsg.ACLResourceTypeGroup, Name: "g", Principal: "User:a"}},
			MovedGroups: []string{"g", ""}, PromotedTopics: []string{"T"}}, Gone: true},
		&MirrorRecord{},
		&BlockRecord{Block{Name: "a", Principals: []string{"User:1"}, Spared: []string{"User:2"},
			Reason: "r", By: "User:b", Millis: 1 << 41}, true},
		&PersonRecord{Person{Principal: "User:1", Names: []string{"a", "a@example.com"}}},
		&FormerMirrorRecord{FormerMirror{"m", "c", "{}", []FormerCopy{{id, TopicID{4}}}, MirrorFailedOver,
			[]ACL{{Name: "g"}}}, true},
		&MirroredPartitionRecord{MirroredPartition: MirroredPartition{Rewind: Rewind{To: 3, AsideFrom: 9}}},
		&FormerTierRecord{PartitionID{Topic: id, Index: 7}, FormerTier{End: 1 << 40, LeaderEpoch: 3}},
		&MirrorRecord{Mirror: Mirror{CopiedGroups: []string{"g"}}},
		&MirrorRecord{Mirror: Mirror{Reports: []string{"{}"}}},
		&MirrorCutRecord{Mirror: "m", Cut: MirrorCut{Sequence: 2, Millis: 1 << 41, Offsets: "\x00\xff"}},
		&MirroredTopicRecord{Topic: id, Gone: true, MirroredTopic: MirroredTopic{Mirror: "m", SourceID: TopicID{4}, Promoted: true, Stopped: "why",
			Settings: []ConfigEntry{{Name: "k", Value: &value}}, CompleteMillis: 5, CaughtUp: true}},
		&ProbationRecord{Node: 2, Probation: Probation{Reason: DiskSlow, Count: 3, Millis: 4, Directory: id}},
		&MirroredPartitionRecord{Partition: PartitionID{Topic: id, Index: 7}, MirroredPartition: MirroredPartition{Limited: true, Start: 1, Stable: 2,
			End: 1 << 62, Rewind: Rewind{Cause: RewindDiverged, LeaderEpoch: 4, To: 3}, PromotedEpoch: 5}},
	}
}

func TestMetadataRoundTrips(t *testing.T) {
	for _, want := range [][]MetadataRecord{nil, everyRecord(), everyRecord()[2:3]} {
		got, err := DecodeMetadata(EncodeMetadata(want))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("read %+v, %v: want %+v", got, err, want)
		}
	}
}

func TestMetadataThatIsCutShortIsRefused(t *testing.T) {
	b := EncodeMetadata(everyRecord())
	for n := range b {
		if records, err := DecodeMetadata(b[:n]); err == nil {
			t.Fatalf("%d of %d bytes are read as %+v", n, len(b), records)
		}
	}
}

func TestMetadataInANewerFormatIsRefused(t *testing.T) {
	b := EncodeMetadata(everyRecord())
	b[0]++
	_, err := DecodeMetadata(b)
	if err == nil || !strings.Contains(err.Error(), "format 2") {
		t.Fatalf("%v", err)
	}
}

// FuzzDecodeMetadata checks that decoding never panics, and that what it returns round-trips.
func FuzzDecodeMetadata(f *testing.F) {
	f.Add(EncodeMetadata(nil))
	f.Add(EncodeMetadata(everyRecord()))
	for _, r := range everyRecord() {
		f.Add(EncodeMetadata([]MetadataRecord{r}))
	}
	f.Add([]byte{1, 0xdd, 0xff, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		records, err := DecodeMetadata(b)
		if err != nil {
			return
		}
		again, err := DecodeMetadata(EncodeMetadata(records))
		if err != nil || !reflect.DeepEqual(again, records) {
			t.Fatalf("%+v became %+v, %v", records, again, err)
		}
	})
}
