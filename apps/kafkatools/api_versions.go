package kafkatools

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var apiVersionsTool = tool{
	name: "kafka-broker-api-versions",
	help: `Print each broker, and the versions of the APIs that it supports.

  kafka-broker-api-versions --bootstrap-server localhost:9092

  --bootstrap-server HOST:PORT   the broker; required
  --command-config FILE          client properties, such as a login
`,
	syntax: syntax{values: "bootstrap-server command-config"},
	run:    runAPIVersions,
}

// clientAPIs has the APIs of Kafka's client by their keys, with the versions that it can use.
var clientAPIs = map[int16]struct {
	name           string
	oldest, newest int16
}{
	0: {"Produce", 3, 13}, 1: {"Fetch", 4, 18}, 2: {"ListOffsets", 1, 11}, 3: {"Metadata", 0, 13},
	8: {"OffsetCommit", 2, 10}, 9: {"OffsetFetch", 1, 10}, 10: {"FindCoordinator", 0, 6}, 11: {"JoinGroup", 0, 9},
	12: {"Heartbeat", 0, 4}, 13: {"LeaveGroup", 0, 5}, 14: {"SyncGroup", 0, 5}, 15: {"DescribeGroups", 0, 6},
	16: {"ListGroups", 0, 5}, 17: {"SaslHandshake", 0, 1}, 18: {"ApiVersions", 0, 4}, 19: {"CreateTopics", 2, 7},
	20: {"DeleteTopics", 1, 6}, 21: {"DeleteRecords", 0, 2}, 22: {"InitProducerId", 0, 6},
	23: {"OffsetForLeaderEpoch", 2, 4}, 24: {"AddPartitionsToTxn", 0, 5}, 25: {"AddOffsetsToTxn", 0, 4},
	26: {"EndTxn", 0, 5}, 27: {"WriteTxnMarkers", 1, 2}, 28: {"TxnOffsetCommit", 0, 5}, 29: {"DescribeAcls", 1, 3},
	30: {"CreateAcls", 1, 3}, 31: {"DeleteAcls", 1, 3}, 32: {"DescribeConfigs", 1, 4}, 33: {"AlterConfigs", 0, 2},
	34: {"AlterReplicaLogDirs", 1, 2}, 35: {"DescribeLogDirs", 1, 5}, 36: {"SaslAuthenticate", 0, 2},
	37: {"CreatePartitions", 0, 3}, 38: {"CreateDelegationToken", 1, 3}, 39: {"RenewDelegationToken", 1, 2},
	40: {"ExpireDelegationToken", 1, 2}, 41: {"DescribeDelegationToken", 1, 3}, 42: {"DeleteGroups", 0, 2},
	43: {"ElectLeaders", 0, 2}, 44: {"IncrementalAlterConfigs", 0, 1}, 45: {"AlterPartitionReassignments", 0, 1},
	46: {"ListPartitionReassignments", 0, 0}, 47: {"OffsetDelete", 0, 0}, 48: {"DescribeClientQuotas", 0, 1},
	49: {"AlterClientQuotas", 0, 1}, 50: {"DescribeUserScramCredentials", 0, 0}, 51: {"AlterUserScramCredentials", 0,
		0},
	55: {"DescribeQuorum", 0, 2}, 57: {"UpdateFeatures", 0, 2}, 60: {"DescribeCluster", 0, 2},
	61: {"DescribeProducers", 0, 0}, 64: {"UnregisterBroker", 0, 0}, 65: {"DescribeTransactions", 0, 0},
	66: {"ListTransactions", 0, 2}, 68: {"ConsumerGroupHeartbeat", 0, 1}, 69: {"ConsumerGroupDescribe", 0, 1},
	71: {"GetTelemetrySubscriptions", 0, 0}, 72: {"PushTelemetry", 0, 0}, 74: {"ListConfigResources", 0, 1},
	75: {"DescribeTopicPartitions", 0, 0}, 76: {"ShareGroupHeartbeat", 1, 1}, 77: {"ShareGroupDescribe", 1, 1},
	78: {"ShareFetch", 1, 2}, 79: {"ShareAcknowledge", 1, 2}, 80: {"AddRaftVoter", 0, 1}, 81: {"RemoveRaftVoter", 0, 0},
	83: {"InitializeShareGroupState", 0, 0}, 84: {"ReadShareGroupState", 0, 0}, 85: {"WriteShareGroupState", 0, 1},
	86: {"DeleteShareGroupState", 0, 0}, 87: {"ReadShareGroupStateSummary", 0, 1}, 88: {"StreamsGroupHeartbeat", 0, 0},
	89: {"StreamsGroupDescribe", 0, 0}, 90: {"DescribeShareGroupOffsets", 0, 1}, 91: {"AlterShareGroupOffsets", 0, 0},
	92: {"DeleteShareGroupOffsets", 0, 0},
}

func runAPIVersions(v *invocation) error {
	v.require("bootstrap-server")
	p := v.clientProperties("command-config", "")
	// Kafka's tool gives up after one request.
	p.setDefault("request.timeout.ms", "5000")
	p.setDefault("default.api.timeout.ms", p["request.timeout.ms"])
	c, err := v.connect(p)
	if err != nil {
		return err
	}
	defer c.close()
	found, err := c.brokers()
	if err != nil {
		return kafkaErrorf("Request METADATA failed on brokers [%s]: %w", p["bootstrap.servers"], err)
	}
	for _, b := range hashOrder(found.Brokers, defaultCapacity, brokerHash) {
		var text string
		err := c.retry("apiVersions", func(ctx context.Context) error {
			r, err := apiVersionsRequest().RequestWith(ctx, c.client.Broker(int(b.NodeID)))
			if err != nil {
				return err
			}
			text = formatAPIVersions(r.ApiKeys)
			return responseError(r.ErrorCode, nil)
		})
		if err != nil {
			text = "ERROR: " + withClass(err)
		}
		v.printf("%s:%d (id: %d rack: %s isFenced: false) -> %s\n", b.Host, b.Port, b.NodeID, orNull(b.Rack), text)
	}
	return nil
}

// brokerHash is the hashCode of Java's Node.
func brokerHash(b kmsg.MetadataResponseBroker) uint32 {
	const hashOfFalse = 1237
	var rack uint32
	if b.Rack != nil {
		rack = stringHash(*b.Rack)
	}
	h := uint32(1)
	for _, field := range []uint32{stringHash(b.Host), uint32(b.NodeID), uint32(b.Port), rack, hashOfFalse} {
		h = 31*h + field
	}
	return h
}

func formatAPIVersions(supported []kmsg.ApiVersionsResponseApiKey) string {
	texts := map[int16]string{}
	for key, api := range clientAPIs {
		texts[key] = fmt.Sprintf("%s(%d): UNSUPPORTED", api.name, key)
	}
	for _, s := range supported {
		versions := fmt.Sprint(s.MinVersion)
		if s.MaxVersion != s.MinVersion {
			versions += fmt.Sprint(" to ", s.MaxVersion)
		}
		api, isKnown := clientAPIs[s.ApiKey]
		switch {
		case !isKnown:
			api.name = "UNKNOWN"
		case api.newest < s.MinVersion:
			versions += " [unusable: node too new]"
		case s.MaxVersion < api.oldest:
			versions += " [unusable: node too old]"
		default:
			versions += fmt.Sprintf(" [usable: %d]", min(api.newest, s.MaxVersion))
		}
		texts[s.ApiKey] = fmt.Sprintf("%s(%d): %s", api.name, s.ApiKey, versions)
	}
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(texts)) {
		lines = append(lines, texts[key])
	}
	return "(\n\t" + strings.Join(lines, ",\n\t") + "\n)"
}
