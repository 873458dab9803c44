//go:build integration

package claims

import (
	"maps"
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestAuthorizedOperations checks that the authorized operations of clusters and topics are the
// lowest int32 unless they were asked for (S45).
func TestAuthorizedOperations(t *testing.T) {
	b := newBroker(t)
	b.createTopic("t", 1)
	for _, include := range []bool{false, true} {
		cluster := kmsg.NewPtrDescribeClusterRequest()
		cluster.IncludeClusterAuthorizedOperations = include
		metadata := metadataRequest(8, "t", [16]byte{})
		metadata.IncludeClusterAuthorizedOperations = include
		metadata.IncludeTopicAuthorizedOperations = include
		m := request[*kmsg.MetadataResponse](b, 8, metadata)
		for _, bits := range []int32{request[*kmsg.DescribeClusterResponse](b, 0, cluster).ClusterAuthorizedOperations, m.AuthorizedOperations, m.Topics[0].AuthorizedOperations} {
			if include == (bits == math.MinInt32) {
				t.Errorf("requested %v: the authorized operations are %x", include, bits)
			}
		}
	}
}

// TestDescribeCluster checks that the controller's id is that of a live broker (L10), and that a
// broker's listener does not describe controllers (KIP-919).
func TestDescribeCluster(t *testing.T) {
	b := newBroker(t)
	r := request[*kmsg.DescribeClusterResponse](b, 2, describeClusterRequest(1)(2))
	if len(r.Brokers) != 1 || r.ControllerID != r.Brokers[0].NodeID || r.ClusterID == "" || r.Brokers[0].Port == 0 {
		t.Errorf("unexpected cluster: %+v", r)
	}
	b.checkCode("controllers", request[*kmsg.DescribeClusterResponse](b, 2, describeClusterRequest(2)(2)).ErrorCode, mismatchedEndpointType)
}

// TestDescribeLogDirs checks the sizes of replicas and of the volume, and which partitions a
// request selects (S110).
func TestDescribeLogDirs(t *testing.T) {
	b := newBroker(t)
	id := b.createTopic("t", 2)
	b.createTopic("empty", 1)
	b.checkCode("produce", request[*kmsg.ProduceResponse](b, 13, produceRequest(13, "", id)).Topics[0].Partitions[0].ErrorCode, 0)
	want := map[string][]int64{"t": {int64(len(batchOf("value"))), 0}, "empty": {0}}
	eachVersion(1, 5, func(v int16) {
		dir := request[*kmsg.DescribeLogDirsResponse](b, v, logDirsRequest(v)).Dirs[0]
		got := map[string][]int64{}
		for _, topic := range dir.Topics {
			for _, p := range topic.Partitions {
				got[topic.Topic] = append(got[topic.Topic], p.Size)
				if p.OffsetLag != 0 || p.IsFuture {
					t.Errorf("%s-%d: lag %d, future %v", topic.Topic, p.Partition, p.OffsetLag, p.IsFuture)
				}
			}
		}
		if !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("version %d: the sizes are %v, want %v", v, got, want)
		}
		if v >= 4 && (dir.UsableBytes <= 0 || dir.TotalBytes < dir.UsableBytes) {
			t.Errorf("version %d: %d of %d bytes are free", v, dir.UsableBytes, dir.TotalBytes)
		}
	})
	q := kmsg.NewPtrDescribeLogDirsRequest()
	topic := kmsg.NewDescribeLogDirsRequestTopic()
	topic.Topic = "t"
	topic.Partitions = []int32{1, 9}
	q.Topics = append(q.Topics, topic)
	if dir := request[*kmsg.DescribeLogDirsResponse](b, 4, q).Dirs[0]; len(dir.Topics) != 1 || len(dir.Topics[0].Partitions) != 1 || dir.Topics[0].Partitions[0].Partition != 1 {
		t.Errorf("request for one partition: %+v", dir.Topics)
	}
	q.Topics = []kmsg.DescribeLogDirsRequestTopic{}
	if dir := request[*kmsg.DescribeLogDirsResponse](b, 4, q).Dirs[0]; len(dir.Topics) != 0 {
		t.Errorf("request for no topics: %+v", dir.Topics)
	}
}

// TestReassignments cancels a reassignment where there is none (S111), and reassigns a partition to
// its current replicas (S136) and to invalid ones.
func TestReassignments(t *testing.T) {
	b := newBroker(t)
	b.createTopic("t", 1)
	of := func(topic string, to []int32) int16 {
		return request[*kmsg.AlterPartitionAssignmentsResponse](b, 1, reassignRequest(topic, to)).Topics[0].Partitions[0].ErrorCode
	}
	b.checkCode("cancel without a reassignment", of("t", nil), noReassignmentInProgress)
	b.checkCode("the current replicas", of("t", []int32{1}), 0)
	b.checkCode("an unknown broker", of("t", []int32{7}), invalidReplicaAssignment)
	b.checkCode("no replicas", of("t", []int32{}), invalidReplicaAssignment)
	b.checkCode("an unknown topic", of("missing", []int32{1}), unknownTopicOrPartition)
	r := request[*kmsg.ListPartitionReassignmentsResponse](b, 0, kmsg.NewPtrListPartitionReassignmentsRequest())
	if b.checkCode("list", r.ErrorCode, 0); len(r.Topics) > 0 {
		t.Errorf("reassignments in progress: %+v", r.Topics)
	}
}

// TestReassignmentKeepsReplicationFactor checks that allow_replication_factor_change=false refuses
// another number of replicas (KIP-860).
func TestReassignmentKeepsReplicationFactor(t *testing.T) {
	b := newBroker(t)
	b.createTopic("t", 1)
	q := reassignRequest("t", []int32{1, 7})
	q.AllowReplicationFactorChange = false
	b.checkCode("two replicas instead of one", request[*kmsg.AlterPartitionAssignmentsResponse](b, 1, q).Topics[0].Partitions[0].ErrorCode, invalidReplicationFactor)
}

// TestUnregisterBroker checks that a node that is not registered and a node that still runs cannot
// be unregistered (KIP-631).
func TestUnregisterBroker(t *testing.T) {
	b := newBroker(t)
	for node, want := range map[int32]int16{7: brokerIDNotRegistered, 1: invalidRequest} {
		r := request[*kmsg.UnregisterBrokerResponse](b, 0, unregisterRequest(node)(0))
		if b.checkCode("unregister", r.ErrorCode, want); r.ErrorMessage == nil {
			t.Errorf("node %d: no error message", node)
		}
	}
}

// TestElectLeaders elects a leader that leads already. The response is REQUEST_TIMED_OUT without a
// timeout (S125), and else ELECTION_NOT_NEEDED for the partition (L12).
func TestElectLeaders(t *testing.T) {
	b := newBroker(t)
	b.createTopic("t", 1)
	for kind := range int8(2) {
		eachVersion(0, 2, func(v int16) {
			q := electLeadersRequest(0, ptr("t"))
			q.ElectionType = kind
			r := request[*kmsg.ElectLeadersResponse](b, v, q)
			if b.checkCode("timeout 0, partition", r.Topics[0].Partitions[0].ErrorCode, requestTimedOut); v >= 1 {
				b.checkCode("timeout 0, whole request", r.ErrorCode, requestTimedOut)
			}
			q.TimeoutMillis = 1000
			r = request[*kmsg.ElectLeadersResponse](b, v, q)
			b.checkCode("whole request", r.ErrorCode, 0)
			b.checkCode("already elected", r.Topics[0].Partitions[0].ErrorCode, electionNotNeeded)
			all := electLeadersRequest(1000, nil)
			if r := request[*kmsg.ElectLeadersResponse](b, v, all); r.ErrorCode != 0 || len(r.Topics) != 0 {
				t.Errorf("all partitions: %+v", r)
			}
		})
	}
	b.checkCode("an unknown topic", request[*kmsg.ElectLeadersResponse](b, 2, electLeadersRequest(1000, ptr("missing"))).Topics[0].Partitions[0].ErrorCode, unknownTopicOrPartition)
}

// TestDescribeProducers checks the state of an idempotent producer. Its coordinator epoch is -1,
// because the partition has no marker of that producer (S128).
func TestDescribeProducers(t *testing.T) {
	b := newBroker(t)
	id := b.createTopic("t", 1)
	producer := request[*kmsg.InitProducerIDResponse](b, 5, initProducerIDRequest(nil)(5))
	q := produceRequest(13, "", id)
	q.Topics[0].Partitions[0].Records = idempotentBatch(producer.ProducerID, producer.ProducerEpoch, "a", "b")
	b.checkCode("produce", request[*kmsg.ProduceResponse](b, 13, q).Topics[0].Partitions[0].ErrorCode, 0)
	p := request[*kmsg.DescribeProducersResponse](b, 0, describeProducersRequest(0, "t", id)).Topics[0].Partitions[0]
	if b.checkCode("describe", p.ErrorCode, 0); len(p.ActiveProducers) != 1 {
		t.Fatalf("%+v are active, want one producer", p.ActiveProducers)
	}
	a := p.ActiveProducers[0]
	if a.ProducerID != producer.ProducerID || a.ProducerEpoch != 0 || a.LastSequence != 1 || a.CoordinatorEpoch != -1 || a.CurrentTxnStartOffset != -1 {
		t.Errorf("unexpected producer: %+v", a)
	}
}

// TestDescribeQuorum checks that DescribeQuorum is served in every version, because kafka-python
// and kafka-metadata-quorum send it (L13).
func TestDescribeQuorum(t *testing.T) {
	b := newBroker(t)
	eachVersion(0, 2, func(v int16) {
		r := request[*kmsg.DescribeQuorumResponse](b, v, describeQuorumRequest("__cluster_metadata"))
		p := r.Topics[0].Partitions[0]
		if b.checkCode("quorum", p.ErrorCode, 0); p.LeaderID != 1 || p.LeaderEpoch < 1 || len(p.CurrentVoters) != 1 || p.CurrentVoters[0].ReplicaID != 1 || p.HighWatermark < 1 {
			t.Errorf("version %d: %+v", v, p)
		}
		if v >= 2 && (len(r.Nodes) != 1 || len(r.Nodes[0].Listeners) == 0) {
			t.Errorf("version %d: the nodes are %+v", v, r.Nodes)
		}
	})
}

// TestFeatures checks the finalized features of a new cluster, that their epoch rises with every
// metadata record (S141), and how UpdateFeatures changes them.
func TestFeatures(t *testing.T) {
	b := newBroker(t)
	features := func() *kmsg.ApiVersionsResponse {
		return request[*kmsg.ApiVersionsResponse](b, 4, apiVersionsRequest("claims")(4))
	}
	before := features()
	got := map[string]int16{}
	for _, f := range before.FinalizedFeatures {
		got[f.Name] = f.MaxVersionLevel
	}
	want := map[string]int16{"eligible.leader.replicas.version": 1, "group.version": 1, "metadata.version": 30, "transaction.version": 2,
		"share.version": 1, "streams.version": 1}
	delete(got, "kraft.version") // at level 0
	// Kafka does not have the feature level of Troupe's releases.
	delete(got, "troupe.version")
	if !maps.Equal(got, want) {
		t.Errorf("the finalized features are %v, want %v", got, want)
	}
	b.createTopic("t", 1)
	if after := features().FinalizedFeaturesEpoch; after <= before.FinalizedFeaturesEpoch {
		t.Errorf("the epoch of the features was %d and is %d, but should rise", before.FinalizedFeaturesEpoch, after)
	}
	update := func(v int16, name string, level int16, kind int8) *kmsg.UpdateFeaturesResponse {
		q := updateFeatureRequest(name, level)
		q.FeatureUpdates[0].UpgradeType = kind
		return request[*kmsg.UpdateFeaturesResponse](b, v, q)
	}
	// Kafka 4.3 has the same response in all versions.
	eachVersion(0, 2, func(v int16) {
		r := update(v, "group.version", 9, 1)
		b.checkCode("level too high", r.ErrorCode, invalidUpdateVersion)
		if b.checkMessage(r.ErrorMessage, "The update failed for all features since the following feature had an error: "+
			"Invalid update version 9 for feature group.version. Local controller 1 only supports versions 0-1"); len(r.Results) > 0 {
			t.Errorf("version %d has results for single features: %v", v, r.Results)
		}
	})
	b.checkCode("level unchanged, v1", update(1, "group.version", 1, 1).Results[0].ErrorCode, 0)
	b.checkCode("an unknown feature", update(2, "no.such", 1, 1).ErrorCode, invalidUpdateVersion)
	b.checkCode("lower level as an upgrade", update(2, "group.version", 0, 1).ErrorCode, invalidUpdateVersion)
	b.checkCode("safe downgrade", update(2, "group.version", 0, 2).ErrorCode, 0)
	for _, f := range features().FinalizedFeatures {
		if f.Name == "group.version" && f.MaxVersionLevel != 0 {
			t.Error("group.version is still finalized")
		}
	}
}

// TestAlterReplicaLogDirs moves a replica to the node's only log directory, which it is in already,
// and to a missing one (KIP-113).
func TestAlterReplicaLogDirs(t *testing.T) {
	const logDirNotFound = 57
	b := newBroker(t)
	b.createTopic("t", 1)
	of := func(dir, topic string) int16 {
		return request[*kmsg.AlterReplicaLogDirsResponse](b, 2, alterLogDirsRequest(dir, topic)).Topics[0].Partitions[0].ErrorCode
	}
	b.checkCode("the current directory", of(b.dataDir(), "t"), 0)
	b.checkCode("a missing directory", of("/missing", "t"), logDirNotFound)
	b.checkCode("an unknown topic", of(b.dataDir(), "missing"), unknownTopicOrPartition)
}
