//go:build integration

package claims

import (
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/record"
)

// fixture has a topic with one partition, which the sample requests name.
type fixture struct {
	b     *broker
	topic string
	id    [16]byte
	names int // counter of newName
}

// newFixture creates the topic, and waits for the topics of the group and transaction coordinators.
func newFixture(b *broker) *fixture {
	f := &fixture{b: b, topic: "claims"}
	f.id = b.createTopic(f.topic, 1)
	request[kmsg.Response](b, 3, findCoordinatorRequest(0))
	b.waitForTopic("__consumer_offsets")
	request[kmsg.Response](b, 3, findCoordinatorRequest(1))
	b.waitForTopic("__transaction_state")
	return f
}

// createTopic creates a topic and returns its id. configs has each name followed by its value.
func (b *broker) createTopic(topic string, partitions int32, configs ...string) [16]byte {
	b.t.Helper()
	r := request[*kmsg.CreateTopicsResponse](b, 7, createTopicRequest(topic, partitions, 1, configs...))
	if r.Topics[0].ErrorCode != 0 {
		b.t.Fatalf("%s: %d, %s", topic, r.Topics[0].ErrorCode, deref(r.Topics[0].ErrorMessage))
	}
	return r.Topics[0].TopicID
}

func createTopicRequest(topic string, partitions int32, replication int16, configs ...string) *kmsg.CreateTopicsRequest {
	q := kmsg.NewPtrCreateTopicsRequest()
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = topic
	t.NumPartitions = partitions
	t.ReplicationFactor = replication
	for i := 0; i < len(configs); i += 2 {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name = configs[i]
		c.Value = &configs[i+1]
		t.Configs = append(t.Configs, c)
	}
	q.Topics = append(q.Topics, t)
	q.TimeoutMillis = 10_000
	return q
}

// newName returns a name that was not used yet.
func (f *fixture) newName() string {
	f.names++
	return fmt.Sprintf("fresh-%d", f.names)
}

// existingAndMissing returns requests for the fixture's topic and for a topic that does not exist.
func existingAndMissing[Q kmsg.Request](make func(version int16, topic string, id [16]byte) Q) func(f *fixture) sample {
	return func(f *fixture) sample {
		return sample{
			good: func(v int16) kmsg.Request { return make(v, f.topic, f.id) },
			bad:  func(v int16) kmsg.Request { return make(v, "missing", [16]byte{1}) },
		}
	}
}

// samples returns a valid and an invalid request for each API that is served.
func (f *fixture) samples() map[kmsg.Key]sample {
	const securityDisabled = 54
	always := func(code int16, q func() kmsg.Request) sample {
		return sample{good: func(int16) kmsg.Request { return q() }, always: code}
	}
	all := map[kmsg.Key]sample{
		kmsg.Produce:              existingAndMissing(produceRequest)(f),
		kmsg.Fetch:                existingAndMissing(fetchRequest)(f),
		kmsg.ListOffsets:          existingAndMissing(listOffsetsRequest)(f),
		kmsg.Metadata:             existingAndMissing(metadataRequest)(f),
		kmsg.ApiVersions:          {good: apiVersionsRequest("claims"), bad: nil},
		kmsg.InitProducerID:       {good: initProducerIDRequest(nil), bad: initProducerIDRequest(ptr(""))},
		kmsg.OffsetForLeaderEpoch: existingAndMissing(offsetForLeaderEpochRequest)(f),
		kmsg.CreateTopics:         {good: func(int16) kmsg.Request { return createTopicRequest(f.newName(), 1, 1) }, bad: func(int16) kmsg.Request { return createTopicRequest("bad name!", 1, 1) }},
		kmsg.DeleteTopics: {good: func(v int16) kmsg.Request {
			f.names++
			n := f.newName()
			return deleteTopicRequest(v, n, f.b.createTopic(n, 1))
		}, bad: func(v int16) kmsg.Request { return deleteTopicRequest(v, "missing", [16]byte{1}) }},
		kmsg.DeleteRecords:           existingAndMissing(deleteNoRecordsRequest)(f),
		kmsg.DescribeACLs:            always(securityDisabled, func() kmsg.Request { return kmsg.NewPtrDescribeACLsRequest() }),
		kmsg.CreateACLs:              always(securityDisabled, createACLsRequest),
		kmsg.DeleteACLs:              always(securityDisabled, deleteACLsRequest),
		kmsg.DescribeConfigs:         existingAndMissing(describeTopicConfigsRequest)(f),
		kmsg.AlterConfigs:            existingAndMissing(alterRetentionRequest)(f),
		kmsg.IncrementalAlterConfigs: existingAndMissing(setRetentionRequest)(f),
		kmsg.AlterReplicaLogDirs:     {good: func(int16) kmsg.Request { return alterLogDirsRequest(f.b.dataDir(), f.topic) }, bad: func(int16) kmsg.Request { return alterLogDirsRequest("/missing", f.topic) }},
		kmsg.DescribeLogDirs:         {good: logDirsRequest},
		kmsg.CreatePartitions: {good: func(int16) kmsg.Request {
			n := f.newName()
			f.b.createTopic(n, 1)
			return createPartitionsRequest(n, 2)
		}, bad: func(int16) kmsg.Request { return createPartitionsRequest(f.topic, 1) }},
		kmsg.ElectLeaders:               {good: func(int16) kmsg.Request { return electLeadersRequest(1000, nil) }, bad: func(int16) kmsg.Request { return electLeadersRequest(1000, &f.topic) }},
		kmsg.AlterPartitionAssignments:  {good: func(int16) kmsg.Request { return reassignRequest(f.topic, []int32{1}) }, bad: func(int16) kmsg.Request { return reassignRequest(f.topic, nil) }},
		kmsg.ListPartitionReassignments: {good: func(int16) kmsg.Request { return kmsg.NewPtrListPartitionReassignmentsRequest() }},
		kmsg.DescribeQuorum:             {good: func(int16) kmsg.Request { return describeQuorumRequest("__cluster_metadata") }, bad: func(int16) kmsg.Request { return describeQuorumRequest("missing") }},
		kmsg.UpdateFeatures:             {good: func(int16) kmsg.Request { return updateFeatureRequest("group.version", 1) }, bad: func(int16) kmsg.Request { return updateFeatureRequest("group.version", 9) }},
		kmsg.DescribeCluster:            {good: describeClusterRequest(1), bad: describeClusterRequest(2)},
		kmsg.DescribeProducers:          existingAndMissing(describeProducersRequest)(f),
		kmsg.WriteTxnMarkers:            existingAndMissing(writeMarkersRequest)(f),
		kmsg.UnregisterBroker:           {good: nil, bad: unregisterRequest(7)},
		kmsg.ListConfigResources:        {good: func(int16) kmsg.Request { return kmsg.NewPtrListConfigResourcesRequest() }},
		kmsg.DescribeTopicPartitions:    existingAndMissing(topicPartitionsRequest)(f),
	}
	maps.Copy(all, f.groupSamples())
	maps.Copy(all, f.shareSamples())
	maps.Copy(all, f.streamsSamples())
	maps.Copy(all, f.txnSamples())
	securitySamples(all)
	return all
}

func batchOf(values ...string) []byte {
	b := record.NewBuilder(0)
	for _, v := range values {
		b.Add(time.Now().UnixMilli(), nil, []byte(v))
	}
	batch, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return batch
}

func produceRequest(_ int16, topic string, id [16]byte) *kmsg.ProduceRequest {
	q := kmsg.NewPtrProduceRequest()
	t, p := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
	p.Records = batchOf("value")
	t.Partitions = append(t.Partitions, p)
	t.Topic = topic
	t.TopicID = id
	q.Topics = append(q.Topics, t)
	q.Acks = -1
	q.TimeoutMillis = 10_000
	return q
}

func fetchRequest(_ int16, topic string, id [16]byte) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	t, p := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 1 << 20
	t.Partitions = append(t.Partitions, p)
	t.Topic = topic
	t.TopicID = id
	q.Topics = append(q.Topics, t)
	q.MaxBytes = 1 << 20
	return q
}

func listOffsetsRequest(_ int16, topic string, _ [16]byte) *kmsg.ListOffsetsRequest {
	q := kmsg.NewPtrListOffsetsRequest()
	t, p := kmsg.NewListOffsetsRequestTopic(), kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = -2
	t.Partitions = append(t.Partitions, p)
	t.Topic = topic
	q.Topics = append(q.Topics, t)
	return q
}

func metadataRequest(v int16, topic string, id [16]byte) *kmsg.MetadataRequest {
	q := kmsg.NewPtrMetadataRequest()
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = &topic
	if v >= 12 {
		t.Topic = nil
		t.TopicID = id
	} else if v < 4 && topic == "missing" {
		topic = "not a legal name" // before v4 a request creates a missing topic
	}
	q.Topics = append(q.Topics, t)
	return q
}

func apiVersionsRequest(software string) func(int16) kmsg.Request {
	return func(int16) kmsg.Request {
		q := kmsg.NewPtrApiVersionsRequest()
		q.ClientSoftwareName = software
		q.ClientSoftwareVersion = "1"
		return q
	}
}

func initProducerIDRequest(transaction *string) func(int16) kmsg.Request {
	return func(int16) kmsg.Request {
		q := kmsg.NewPtrInitProducerIDRequest()
		q.TransactionalID = transaction
		return q
	}
}

func offsetForLeaderEpochRequest(_ int16, topic string, _ [16]byte) *kmsg.OffsetForLeaderEpochRequest {
	q := kmsg.NewPtrOffsetForLeaderEpochRequest()
	t, p := kmsg.NewOffsetForLeaderEpochRequestTopic(), kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	t.Partitions = append(t.Partitions, p)
	t.Topic = topic
	q.Topics = append(q.Topics, t)
	return q
}

func deleteTopicRequest(v int16, topic string, id [16]byte) *kmsg.DeleteTopicsRequest {
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TimeoutMillis = 10_000
	if v < 6 {
		q.TopicNames = []string{topic}
		return q
	}
	t := kmsg.NewDeleteTopicsRequestTopic()
	t.TopicID = id
	q.Topics = append(q.Topics, t)
	return q
}

func deleteNoRecordsRequest(_ int16, topic string, _ [16]byte) *kmsg.DeleteRecordsRequest {
	return deleteRecordsRequest(topic, 0)
}

func deleteRecordsRequest(topic string, offset int64) *kmsg.DeleteRecordsRequest {
	q := kmsg.NewPtrDeleteRecordsRequest()
	t, p := kmsg.NewDeleteRecordsRequestTopic(), kmsg.NewDeleteRecordsRequestTopicPartition()
	p.Offset = offset
	t.Partitions = append(t.Partitions, p)
	t.Topic = topic
	q.Topics = append(q.Topics, t)
	q.TimeoutMillis = 10_000
	return q
}

func createACLsRequest() kmsg.Request {
	q := kmsg.NewPtrCreateACLsRequest()
	q.Creations = append(q.Creations, kmsg.NewCreateACLsRequestCreation())
	return q
}

func deleteACLsRequest() kmsg.Request {
	q := kmsg.NewPtrDeleteACLsRequest()
	q.Filters = append(q.Filters, kmsg.NewDeleteACLsRequestFilter())
	return q
}

func describeTopicConfigsRequest(_ int16, topic string, _ [16]byte) *kmsg.DescribeConfigsRequest {
	return describeConfigsRequest(kmsg.ConfigResourceTypeTopic, topic)
}

func describeConfigsRequest(kind kmsg.ConfigResourceType, name string, keys ...string) *kmsg.DescribeConfigsRequest {
	q := kmsg.NewPtrDescribeConfigsRequest()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType = kind
	r.ResourceName = name
	r.ConfigNames = keys
	q.Resources = append(q.Resources, r)
	q.IncludeSynonyms = true
	q.IncludeDocumentation = true
	return q
}

func alterRetentionRequest(_ int16, topic string, _ [16]byte) *kmsg.AlterConfigsRequest {
	return alterConfigsRequest(topic, "retention.ms", "1000000")
}

func alterConfigsRequest(topic string, pairs ...string) *kmsg.AlterConfigsRequest {
	q := kmsg.NewPtrAlterConfigsRequest()
	r := kmsg.NewAlterConfigsRequestResource()
	r.ResourceType = kmsg.ConfigResourceTypeTopic
	r.ResourceName = topic
	for i := 0; i < len(pairs); i += 2 {
		c := kmsg.NewAlterConfigsRequestResourceConfig()
		c.Name = pairs[i]
		c.Value = &pairs[i+1]
		r.Configs = append(r.Configs, c)
	}
	q.Resources = append(q.Resources, r)
	return q
}

func setRetentionRequest(_ int16, topic string, _ [16]byte) *kmsg.IncrementalAlterConfigsRequest {
	return incrementalAlterRequest(kmsg.ConfigResourceTypeTopic, topic, change{kmsg.IncrementalAlterConfigOpSet, "retention.ms", "1000000"})
}

// change is one operation on a config.
type change struct {
	op          kmsg.IncrementalAlterConfigOp
	name, value string
}

func incrementalAlterRequest(kind kmsg.ConfigResourceType, name string, changes ...change) *kmsg.IncrementalAlterConfigsRequest {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType = kind
	r.ResourceName = name
	for _, c := range changes {
		s := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		s.Name = c.name
		s.Op = c.op
		s.Value = &c.value
		r.Configs = append(r.Configs, s)
	}
	q.Resources = append(q.Resources, r)
	return q
}

func alterLogDirsRequest(dir, topic string) *kmsg.AlterReplicaLogDirsRequest {
	q := kmsg.NewPtrAlterReplicaLogDirsRequest()
	d, t := kmsg.NewAlterReplicaLogDirsRequestDir(), kmsg.NewAlterReplicaLogDirsRequestDirTopic()
	t.Topic = topic
	t.Partitions = []int32{0}
	d.Topics = append(d.Topics, t)
	d.Dir = dir
	q.Dirs = append(q.Dirs, d)
	return q
}

func logDirsRequest(int16) kmsg.Request { return kmsg.NewPtrDescribeLogDirsRequest() }

// dataDir returns the node's log directory.
func (b *broker) dataDir() string {
	b.t.Helper()
	return request[*kmsg.DescribeLogDirsResponse](b, 1, logDirsRequest(1)).Dirs[0].Dir
}

func createPartitionsRequest(topic string, count int32, assignment ...[]int32) *kmsg.CreatePartitionsRequest {
	q := kmsg.NewPtrCreatePartitionsRequest()
	t := kmsg.NewCreatePartitionsRequestTopic()
	t.Topic = topic
	t.Count = count
	for _, replicas := range assignment {
		a := kmsg.NewCreatePartitionsRequestTopicAssignment()
		a.Replicas = replicas
		t.Assignment = append(t.Assignment, a)
	}
	q.Topics = append(q.Topics, t)
	q.TimeoutMillis = 10_000
	return q
}

func electLeadersRequest(timeoutMillis int32, topic *string) *kmsg.ElectLeadersRequest {
	q := kmsg.NewPtrElectLeadersRequest()
	q.TimeoutMillis = timeoutMillis
	if topic != nil {
		t := kmsg.NewElectLeadersRequestTopic()
		t.Topic = *topic
		t.Partitions = []int32{0}
		q.Topics = append(q.Topics, t)
	}
	return q
}

func reassignRequest(topic string, to []int32) *kmsg.AlterPartitionAssignmentsRequest {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	t, p := kmsg.NewAlterPartitionAssignmentsRequestTopic(), kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	p.Replicas = to
	t.Partitions = append(t.Partitions, p)
	t.Topic = topic
	q.Topics = append(q.Topics, t)
	q.TimeoutMillis = 10_000
	return q
}

func describeQuorumRequest(topic string) *kmsg.DescribeQuorumRequest {
	q := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Partitions = append(t.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	t.Topic = topic
	q.Topics = append(q.Topics, t)
	return q
}

func updateFeatureRequest(name string, level int16) *kmsg.UpdateFeaturesRequest {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature = name
	u.MaxVersionLevel = level
	u.UpgradeType = 1
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	q.TimeoutMillis = 10_000
	return q
}

func describeClusterRequest(endpoints int8) func(int16) kmsg.Request {
	return func(int16) kmsg.Request {
		q := kmsg.NewPtrDescribeClusterRequest()
		q.EndpointType = endpoints
		return q
	}
}

func unregisterRequest(node int32) func(int16) kmsg.Request {
	return func(int16) kmsg.Request { return &kmsg.UnregisterBrokerRequest{BrokerID: node} }
}

func describeProducersRequest(_ int16, topic string, _ [16]byte) *kmsg.DescribeProducersRequest {
	q := kmsg.NewPtrDescribeProducersRequest()
	t := kmsg.NewDescribeProducersRequestTopic()
	t.Topic = topic
	t.Partitions = []int32{0}
	q.Topics = append(q.Topics, t)
	return q
}

func writeMarkersRequest(_ int16, topic string, _ [16]byte) *kmsg.WriteTxnMarkersRequest {
	q := kmsg.NewPtrWriteTxnMarkersRequest()
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID = 4711
	m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}}
	q.Markers = append(q.Markers, m)
	return q
}

func topicPartitionsRequest(_ int16, topic string, _ [16]byte) *kmsg.DescribeTopicPartitionsRequest {
	q := kmsg.NewPtrDescribeTopicPartitionsRequest()
	t := kmsg.NewDescribeTopicPartitionsRequestTopic()
	t.Topic = topic
	q.Topics = append(q.Topics, t)
	q.ResponsePartitionLimit = 2000
	return q
}

// idempotentBatch returns the first batch of an idempotent producer.
func idempotentBatch(id int64, epoch int16, values ...string) []byte {
	b := record.NewBuilder(0)
	b.ProducerID = id
	b.ProducerEpoch = epoch
	b.BaseSequence = 0
	for _, v := range values {
		b.Add(time.Now().UnixMilli(), nil, []byte(v))
	}
	batch, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return batch
}
