//go:build integration

package rights

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	topic   = kmsg.ACLResourceTypeTopic
	group   = kmsg.ACLResourceTypeGroup
	cluster = kmsg.ACLResourceTypeCluster
	txn     = kmsg.ACLResourceTypeTransactionalId
)

// right is an operation on a resource. The name is that of a field of names, or a name itself.
type right struct {
	kind kmsg.ACLResourceType
	op   kmsg.ACLOperation
	name string
}

func (r right) String() string {
	name := r.kind.String()
	if r.name == "MISSING" {
		name = r.name
	}
	return r.op.String() + " " + name
}

func (r right) rule(host string) kmsg.CreateACLsRequestCreation {
	return kmsg.CreateACLsRequestCreation{ResourceType: r.kind, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, ResourceName: r.name, Principal: "User:ANONYMOUS", Host: host,
		Operation: r.op, PermissionType: kmsg.ACLPermissionTypeAllow}
}

// names are those of one request.
type names struct {
	topic   string // exists
	id      [16]byte
	missing string // a topic that does not exist
	group   string
	txn     string
}

func (n names) pairs() []string {
	return []string{n.topic, "TOPIC", n.missing, "MISSING", n.group, "GROUP", n.txn, "TXN"}
}

// hide replaces names, which differ between requests.
func (n names) hide(text string) string { return strings.NewReplacer(n.pairs()...).Replace(text) }

func (n names) resolve(name string) string {
	for i, p := 0, n.pairs(); i < len(p); i += 2 {
		if p[i+1] == name {
			return p[i]
		}
	}
	return name
}

func onTopic(op kmsg.ACLOperation) right   { return right{topic, op, "TOPIC"} }
func onMissing(op kmsg.ACLOperation) right { return right{topic, op, "MISSING"} }
func onGroup(op kmsg.ACLOperation) right   { return right{group, op, "GROUP"} }
func onTxn(op kmsg.ACLOperation) right     { return right{txn, op, "TXN"} }
func onCluster(op kmsg.ACLOperation) right { return right{cluster, op, "kafka-cluster"} }

// testCase is a request with the rights that it needs.
type testCase struct {
	about   string // distinguishes cases of one request
	version int16
	request func(n names) kmsg.Request
	rights  []right
}

// retried are cases whose first response may be an error to retry.
var retried = []string{" that creates a topic", " that creates a topic by a right on the cluster", " for an idempotent producer"}

// withoutRights are requests that everybody may send.
var withoutRights = []kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate}

func batch(transactional bool) []byte {
	b := record.NewBuilder(0)
	if transactional {
		b.Flags = record.Transactional
		b.ProducerID = 1
		b.ProducerEpoch = 0
		b.BaseSequence = 0
	}
	b.Add(time.Now().UnixMilli(), []byte("k"), []byte("v"))
	built, err := b.Build(nil)
	if err != nil {
		panic(err)
	}
	return built
}

func produce(n names, transactionalID *string) *kmsg.ProduceRequest {
	q := kmsg.NewPtrProduceRequest()
	q.TransactionID = transactionalID
	q.Acks = -1
	q.TimeoutMillis = 10_000
	for _, name := range []string{n.topic, n.missing} {
		q.Topics = append(q.Topics, kmsg.ProduceRequestTopic{Topic: name, TopicID: n.id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch(transactionalID != nil)}}})
	}
	return q
}

func fetch(n names) *kmsg.FetchRequest {
	q := kmsg.NewPtrFetchRequest()
	q.MaxBytes = 1 << 20
	for _, name := range []string{n.topic, n.missing} {
		p := kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes = 1 << 20
		q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: name, TopicID: n.id, Partitions: []kmsg.FetchRequestTopicPartition{p}})
	}
	return q
}

func metadata(create bool, topics ...string) *kmsg.MetadataRequest {
	q := kmsg.NewPtrMetadataRequest()
	q.AllowAutoTopicCreation = create
	q.IncludeTopicAuthorizedOperations = true
	q.IncludeClusterAuthorizedOperations = true
	for i := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &topics[i]})
	}
	return q
}

func alterConfigs(kind kmsg.ConfigResourceType, name string) *kmsg.IncrementalAlterConfigsRequest {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.ValidateOnly = true
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	return q
}

func describeConfigs(kind kmsg.ConfigResourceType, name string) *kmsg.DescribeConfigsRequest {
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}
	return q
}

// Operations, for short lines.
const (
	read            = kmsg.ACLOperationRead
	write           = kmsg.ACLOperationWrite
	create          = kmsg.ACLOperationCreate
	remove          = kmsg.ACLOperationDelete
	alter           = kmsg.ACLOperationAlter
	see             = kmsg.ACLOperationDescribe
	clusterAction   = kmsg.ACLOperationClusterAction
	seeConfigs      = kmsg.ACLOperationDescribeConfigs
	changeConfigs   = kmsg.ACLOperationAlterConfigs
	idempotentWrite = kmsg.ACLOperationIdempotentWrite
)

var cases = slices.Concat(generalCases, queueCases)

var generalCases = []testCase{
	{"", 12, func(n names) kmsg.Request { return produce(n, nil) }, []right{onTopic(write), onMissing(write)}},
	{" in a transaction", 12, func(n names) kmsg.Request { return produce(n, &n.txn) }, []right{onTxn(write), onTopic(write)}},
	{"", 13, func(n names) kmsg.Request {
		q := produce(n, nil)
		q.Topics = q.Topics[:1]
		return q
	}, []right{onTopic(write)}},
	{"", 12, func(n names) kmsg.Request { return fetch(n) }, []right{onTopic(read), onMissing(read)}},
	{"", 17, func(n names) kmsg.Request {
		q := fetch(n)
		q.Topics = q.Topics[:1]
		return q
	}, []right{onTopic(read)}},
	{"", 10, func(n names) kmsg.Request {
		q := kmsg.NewPtrListOffsetsRequest()
		for _, name := range []string{n.topic, n.missing} {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Timestamp = -1
			q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}})
		}
		return q
	}, []right{onTopic(see), onMissing(see)}},
	{"", 12, func(n names) kmsg.Request { return metadata(false, n.topic, n.missing) }, []right{onTopic(see), onMissing(see)}},
	{" with the cluster's operations", 10, func(n names) kmsg.Request { return metadata(false, n.topic) }, []right{onTopic(read), onCluster(see)}},
	{" that creates a topic", 12, func(n names) kmsg.Request { return metadata(true, n.missing) }, []right{onMissing(see), onMissing(create)}},
	{" that creates a topic by a right on the cluster", 12, func(n names) kmsg.Request { return metadata(true, n.missing) }, []right{onMissing(see), onCluster(create)}},
	{" by id", 12, func(n names) kmsg.Request {
		q := metadata(false)
		q.Topics = []kmsg.MetadataRequestTopic{{TopicID: n.id}}
		return q
	}, []right{onTopic(see)}},
	{" of all topics", 12, func(n names) kmsg.Request { return metadata(false) }, []right{onTopic(see)}},
	{"", 9, func(n names) kmsg.Request {
		q := kmsg.NewPtrOffsetCommitRequest()
		q.Group = n.group
		q.Generation = -1
		for _, name := range []string{n.topic, n.missing} {
			q.Topics = append(q.Topics, kmsg.OffsetCommitRequestTopic{Topic: name, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}})
		}
		return q
	}, []right{onGroup(read), onTopic(read), onMissing(read)}},
	{"", 9, func(n names) kmsg.Request {
		q := kmsg.NewPtrOffsetFetchRequest()
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = n.group
		for _, name := range []string{n.topic, n.missing} {
			g.Topics = append(g.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, Partitions: []int32{0}})
		}
		q.Groups = append(q.Groups, g)
		return q
	}, []right{onGroup(see), onTopic(see), onMissing(see)}},
	{"", 5, func(n names) kmsg.Request {
		q := kmsg.NewPtrOffsetFetchRequest()
		q.Group = n.group
		q.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: n.topic, Partitions: []int32{0}}}
		return q
	}, []right{onGroup(see), onTopic(see)}},
	{" of a group", 4, func(n names) kmsg.Request {
		q := kmsg.NewPtrFindCoordinatorRequest()
		q.CoordinatorKeys = []string{n.group}
		return q
	}, []right{onGroup(see)}},
	{" of a group", 3, func(n names) kmsg.Request {
		q := kmsg.NewPtrFindCoordinatorRequest()
		q.CoordinatorKey = n.group
		return q
	}, []right{onGroup(see)}},
	{" of a transactional id", 4, func(n names) kmsg.Request {
		q := kmsg.NewPtrFindCoordinatorRequest()
		q.CoordinatorType = 1
		q.CoordinatorKeys = []string{n.txn}
		return q
	}, []right{onTxn(see)}},
	{"", 9, func(n names) kmsg.Request {
		q := kmsg.NewPtrJoinGroupRequest()
		q.Group = n.group
		q.SessionTimeoutMillis = 10_000
		q.RebalanceTimeoutMillis = 10_000
		q.ProtocolType = "consumer"
		q.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range"}}
		return q
	}, []right{onGroup(read)}},
	{"", 4, func(n names) kmsg.Request {
		q := kmsg.NewPtrHeartbeatRequest()
		q.Group = n.group
		q.MemberID = "m"
		return q
	}, []right{onGroup(read)}},
	{"", 5, func(n names) kmsg.Request {
		q := kmsg.NewPtrLeaveGroupRequest()
		q.Group = n.group
		q.Members = []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}
		return q
	}, []right{onGroup(read)}},
	{"", 5, func(n names) kmsg.Request {
		q := kmsg.NewPtrSyncGroupRequest()
		q.Group = n.group
		q.MemberID = "m"
		q.ProtocolType = kmsg.StringPtr("consumer")
		q.Protocol = kmsg.StringPtr("range")
		return q
	}, []right{onGroup(read)}},
	{"", 6, func(n names) kmsg.Request {
		q := kmsg.NewPtrDescribeGroupsRequest()
		q.Groups = []string{n.group}
		q.IncludeAuthorizedOperations = true
		return q
	}, []right{onGroup(see)}},
	{" before KIP-1043", 5, func(n names) kmsg.Request {
		q := kmsg.NewPtrDescribeGroupsRequest()
		q.Groups = []string{n.group}
		q.IncludeAuthorizedOperations = true
		return q
	}, []right{onGroup(see), onGroup(remove)}},
	{"", 5, func(names) kmsg.Request { return kmsg.NewPtrListGroupsRequest() }, []right{onCluster(see)}},
	{" for an idempotent producer", 5, func(names) kmsg.Request { return kmsg.NewPtrInitProducerIDRequest() }, []right{onCluster(idempotentWrite)}},
	{" for a producer of some topic", 5, func(names) kmsg.Request { return kmsg.NewPtrInitProducerIDRequest() }, []right{onTopic(write)}},
	{" for a transactional producer", 5, func(n names) kmsg.Request {
		q := kmsg.NewPtrInitProducerIDRequest()
		q.TransactionalID = &n.txn
		q.TransactionTimeoutMillis = 10_000
		return q
	}, []right{onTxn(write)}},
	{"", 4, offsetForLeaderEpoch, []right{onTopic(see), onMissing(see)}},
	{" of a follower", 4, offsetForLeaderEpoch, []right{onCluster(clusterAction)}},
	{"", 1, writeTxnMarkers, []right{onCluster(alter)}},
	{" of a broker", 1, writeTxnMarkers, []right{onCluster(clusterAction)}},
	{"", 7, createTopics, []right{onMissing(create), onMissing(seeConfigs)}},
	{" by a right on the cluster", 7, createTopics, []right{onCluster(create)}},
	{"", 6, func(n names) kmsg.Request {
		q := kmsg.NewPtrDeleteTopicsRequest()
		q.TimeoutMillis = 10_000
		q.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &n.topic}, {Topic: &n.missing}}
		return q
	}, []right{onTopic(see), onTopic(remove), onMissing(see)}},
	{" by id", 6, func(n names) kmsg.Request {
		q := kmsg.NewPtrDeleteTopicsRequest()
		q.TimeoutMillis = 10_000
		q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: n.id}}
		return q
	}, []right{onTopic(see), onTopic(remove)}},
	{" by a right on the cluster", 6, func(n names) kmsg.Request {
		q := kmsg.NewPtrDeleteTopicsRequest()
		q.TimeoutMillis = 10_000
		q.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: &n.topic}}
		return q
	}, []right{onCluster(remove)}},
	{"", 2, func(n names) kmsg.Request {
		q := kmsg.NewPtrDeleteRecordsRequest()
		q.TimeoutMillis = 10_000
		for _, name := range []string{n.topic, n.missing} {
			q.Topics = append(q.Topics, kmsg.DeleteRecordsRequestTopic{Topic: name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}})
		}
		return q
	}, []right{onTopic(remove), onMissing(remove)}},
	{"", 3, func(n names) kmsg.Request {
		q := kmsg.NewPtrAddPartitionsToTxnRequest()
		q.TransactionalID = n.txn
		q.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: n.topic, Partitions: []int32{0}}, {Topic: n.missing, Partitions: []int32{0}}}
		return q
	}, []right{onTxn(write), onTopic(write), onMissing(write)}},
	{" of a broker", 5, func(n names) kmsg.Request {
		q := kmsg.NewPtrAddPartitionsToTxnRequest()
		q.Transactions = []kmsg.AddPartitionsToTxnRequestTransaction{{TransactionalID: n.txn, VerifyOnly: true, Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: n.topic, Partitions: []int32{0}}}}}
		return q
	}, []right{onCluster(clusterAction)}},
	{"", 4, func(n names) kmsg.Request {
		q := kmsg.NewPtrAddOffsetsToTxnRequest()
		q.TransactionalID = n.txn
		q.Group = n.group
		return q
	}, []right{onTxn(write), onGroup(read)}},
	{"", 4, func(n names) kmsg.Request {
		q := kmsg.NewPtrEndTxnRequest()
		q.TransactionalID = n.txn
		return q
	}, []right{onTxn(write)}},
	{"", 4, func(n names) kmsg.Request {
		q := kmsg.NewPtrTxnOffsetCommitRequest()
		q.TransactionalID = n.txn
		q.Group = n.group
		q.Generation = -1
		for _, name := range []string{n.topic, n.missing} {
			q.Topics = append(q.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}})
		}
		return q
	}, []right{onTxn(write), onGroup(read), onTopic(read), onMissing(read)}},
	{"", 3, func(names) kmsg.Request {
		q := kmsg.NewPtrDescribeACLsRequest()
		q.ResourceType = kmsg.ACLResourceTypeAny
		q.ResourcePatternType = kmsg.ACLResourcePatternTypeAny
		q.Operation = kmsg.ACLOperationAny
		q.PermissionType = kmsg.ACLPermissionTypeAny
		return q
	}, []right{onCluster(see)}},
	{"", 3, func(names) kmsg.Request {
		q := kmsg.NewPtrCreateACLsRequest()
		q.Creations = []kmsg.CreateACLsRequestCreation{{ResourceType: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:a", Host: "*", Operation: read, PermissionType: kmsg.ACLPermissionTypeAllow}}
		return q
	}, []right{onCluster(alter)}},
	{"", 3, func(n names) kmsg.Request {
		q := kmsg.NewPtrDeleteACLsRequest()
		q.Filters = []kmsg.DeleteACLsRequestFilter{{ResourceType: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, ResourceName: &n.missing, Operation: read, PermissionType: kmsg.ACLPermissionTypeAllow}}
		return q
	}, []right{onCluster(alter)}},
	{" of a topic", 4, func(n names) kmsg.Request { return describeConfigs(kmsg.ConfigResourceTypeTopic, n.topic) }, []right{onTopic(seeConfigs)}},
	{" of a missing topic", 4, func(n names) kmsg.Request { return describeConfigs(kmsg.ConfigResourceTypeTopic, n.missing) }, []right{onMissing(changeConfigs)}},
	{" of a group", 4, func(n names) kmsg.Request { return describeConfigs(kmsg.ConfigResourceTypeGroupConfig, n.group) }, []right{onGroup(seeConfigs)}},
	{" of a broker", 4, func(names) kmsg.Request { return describeConfigs(kmsg.ConfigResourceTypeBroker, "1") }, []right{onCluster(seeConfigs)}},
	{"", 2, func(n names) kmsg.Request {
		q := kmsg.NewPtrAlterConfigsRequest()
		q.ValidateOnly = true
		q.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: n.topic}}
		return q
	}, []right{onTopic(changeConfigs)}},
	{" of a topic", 1, func(n names) kmsg.Request { return alterConfigs(kmsg.ConfigResourceTypeTopic, n.topic) }, []right{onTopic(changeConfigs)}},
	{" of a missing topic", 1, func(n names) kmsg.Request { return alterConfigs(kmsg.ConfigResourceTypeTopic, n.missing) }, []right{onMissing(changeConfigs)}},
	{" of a group", 1, func(n names) kmsg.Request { return alterConfigs(kmsg.ConfigResourceTypeGroupConfig, n.group) }, []right{onGroup(changeConfigs)}},
	{" of a broker", 1, func(names) kmsg.Request { return alterConfigs(kmsg.ConfigResourceTypeBroker, "1") }, []right{onCluster(changeConfigs)}},
	{"", 2, func(n names) kmsg.Request {
		q := kmsg.NewPtrAlterReplicaLogDirsRequest()
		q.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/missing", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: n.topic, Partitions: []int32{0}}}}}
		return q
	}, []right{onCluster(alter)}},
	{"", 4, func(names) kmsg.Request { return kmsg.NewPtrDescribeLogDirsRequest() }, []right{onCluster(see)}},
	{"", 3, func(n names) kmsg.Request {
		q := kmsg.NewPtrCreatePartitionsRequest()
		q.TimeoutMillis = 10_000
		q.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: n.topic, Count: 2}, {Topic: n.missing, Count: 2}}
		return q
	}, []right{onTopic(alter), onMissing(alter)}},
	{"", 3, func(names) kmsg.Request { return kmsg.NewPtrCreateDelegationTokenRequest() }, nil},
	{"", 2, func(names) kmsg.Request { return kmsg.NewPtrRenewDelegationTokenRequest() }, nil},
	{"", 2, func(names) kmsg.Request { return kmsg.NewPtrExpireDelegationTokenRequest() }, nil},
	{"", 3, func(names) kmsg.Request { return kmsg.NewPtrDescribeDelegationTokenRequest() }, nil},
	{"", 2, func(n names) kmsg.Request {
		q := kmsg.NewPtrDeleteGroupsRequest()
		q.Groups = []string{n.group}
		return q
	}, []right{onGroup(remove)}},
	{"", 2, func(n names) kmsg.Request {
		q := kmsg.NewPtrElectLeadersRequest()
		q.TimeoutMillis = 10_000
		q.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: n.topic, Partitions: []int32{0}}}
		return q
	}, []right{onCluster(alter)}},
	{"", 0, func(n names) kmsg.Request {
		q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		q.TimeoutMillis = 10_000
		q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: n.topic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{}}}}
		return q
	}, []right{onCluster(alter)}},
	{"", 0, func(n names) kmsg.Request { return kmsg.NewPtrListPartitionReassignmentsRequest() }, []right{onCluster(see)}},
	{"", 0, func(n names) kmsg.Request {
		q := kmsg.NewPtrOffsetDeleteRequest()
		q.Group = n.group
		q.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: n.topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}
		return q
	}, []right{onGroup(remove), onTopic(read)}},
	{"", 1, func(names) kmsg.Request { return kmsg.NewPtrDescribeClientQuotasRequest() }, []right{onCluster(seeConfigs)}},
	{"", 1, func(names) kmsg.Request {
		q := kmsg.NewPtrAlterClientQuotasRequest()
		q.ValidateOnly = true
		q.Entries = []kmsg.AlterClientQuotasRequestEntry{{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}}, Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Remove: true}}}}
		return q
	}, []right{onCluster(changeConfigs)}},
	{"", 0, func(names) kmsg.Request {
		q := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
		// Without a name, Kafka does not respond to a refused client.
		q.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "missing"}}
		return q
	}, []right{onCluster(see)}},
	{"", 0, func(names) kmsg.Request {
		q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		q.Deletions = []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "missing", Mechanism: 1}}
		return q
	}, []right{onCluster(alter)}},
	{"", 2, func(names) kmsg.Request {
		q := kmsg.NewPtrDescribeQuorumRequest()
		q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		return q
	}, []right{onCluster(see)}},
	{"", 1, func(names) kmsg.Request {
		q := kmsg.NewPtrUpdateFeaturesRequest()
		q.TimeoutMillis = 10_000
		q.ValidateOnly = true
		q.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "missing", MaxVersionLevel: 1, UpgradeType: 1}}
		return q
	}, []right{onCluster(alter)}},
	{"", 2, func(names) kmsg.Request {
		q := kmsg.NewPtrDescribeClusterRequest()
		q.IncludeClusterAuthorizedOperations = true
		return q
	}, []right{onCluster(see), onCluster(create)}},
	{"", 0, func(n names) kmsg.Request {
		q := kmsg.NewPtrDescribeProducersRequest()
		q.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: n.topic, Partitions: []int32{0}}, {Topic: n.missing, Partitions: []int32{0}}}
		return q
	}, []right{onTopic(read), onMissing(read)}},
	{"", 0, func(names) kmsg.Request {
		q := kmsg.NewPtrUnregisterBrokerRequest()
		q.BrokerID = 99
		return q
	}, []right{onCluster(alter)}},
	{"", 0, func(n names) kmsg.Request {
		q := kmsg.NewPtrDescribeTransactionsRequest()
		q.TransactionalIDs = []string{n.txn}
		return q
	}, []right{onTxn(see)}},
	{"", 1, func(names) kmsg.Request { return kmsg.NewPtrListTransactionsRequest() }, nil},
	{"", 1, func(n names) kmsg.Request {
		q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Group = n.group
		q.MemberID = "m"
		q.RebalanceTimeoutMillis = 10_000
		q.SubscribedTopicNames = []string{n.topic}
		q.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		return q
	}, []right{onGroup(read), onTopic(see)}},
	{"", 1, func(n names) kmsg.Request {
		q := kmsg.NewPtrConsumerGroupDescribeRequest()
		q.Groups = []string{n.group}
		return q
	}, []right{onGroup(see)}},
	{"", 1, func(names) kmsg.Request {
		q := kmsg.NewPtrListConfigResourcesRequest()
		q.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeBroker)}
		return q
	}, []right{onCluster(seeConfigs)}},
	{"", 0, func(n names) kmsg.Request {
		q := kmsg.NewPtrDescribeTopicPartitionsRequest()
		q.ResponsePartitionLimit = 10
		q.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: n.topic}, {Topic: n.missing}}
		return q
	}, []right{onTopic(see), onMissing(see)}},
	{" of all topics", 0, func(n names) kmsg.Request {
		q := kmsg.NewPtrDescribeTopicPartitionsRequest()
		q.ResponsePartitionLimit = 10
		return q
	}, []right{onTopic(see)}},
}

func offsetForLeaderEpoch(n names) kmsg.Request {
	q := kmsg.NewPtrOffsetForLeaderEpochRequest()
	q.ReplicaID = -1
	for _, name := range []string{n.topic, n.missing} {
		q.Topics = append(q.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}})
	}
	return q
}

func writeTxnMarkers(n names) kmsg.Request {
	q := kmsg.NewPtrWriteTxnMarkersRequest()
	q.Markers = []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: 1, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: n.missing, Partitions: []int32{0}}}}}
	return q
}

func createTopics(n names) kmsg.Request {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.TimeoutMillis = 10_000
	q.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: n.missing, NumPartitions: 1, ReplicationFactor: 1}}
	return q
}
