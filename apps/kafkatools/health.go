package kafkatools

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var cubTool = tool{
	name: "cub",
	help: `Wait until a cluster has so many brokers, as Confluent's cub does.

  cub kafka-ready -b localhost:9092 1 30

  cub kafka-ready -b HOST:PORT [-c FILE] BROKERS SECONDS
  -c FILE   client properties, such as a login
`,
	syntax: syntax{
		values: "bootstrap-server config security-protocol",
		aliases: map[string]string{
			"b": "bootstrap-server", "bootstrap_broker_list": "bootstrap-server",
			"bootstrap-broker-list": "bootstrap-server",
			"c":                     "config", "s": "security-protocol", "security_protocol": "security-protocol",
		},
	},
	run:         runCub,
	hasCommands: true,
}

var clusterTool = tool{
	name: "kafka-cluster",
	help: `Print the ID of a cluster.

  kafka-cluster cluster-id --bootstrap-server localhost:9092

  --bootstrap-server, -b HOST:PORT   the broker; required
  --command-config, -c FILE          client properties, such as a login (or --config)
`,
	syntax: syntax{
		values:  "bootstrap-server command-config config",
		refused: "bootstrap-controller id include-fenced-brokers",
		recent:  "bootstrap-controller command-config",
		aliases: map[string]string{"b": "bootstrap-server", "c": "command-config"},
	},
	run:         runCluster,
	hasCommands: true,
}

var quorumTool = tool{
	name: "kafka-metadata-quorum",
	help: `Print the status of the metadata quorum.

  kafka-metadata-quorum --bootstrap-server localhost:9092 describe --status

  --bootstrap-server HOST:PORT   the broker; required
  --command-config FILE          client properties, such as a login
`,
	syntax: syntax{
		switches: "status",
		values:   "bootstrap-server command-config",
		refused:  "bootstrap-controller replication human-readable",
		recent:   "bootstrap-controller human-readable",
	},
	run:         runQuorum,
	hasCommands: true,
}

// command notes a mistake unless the words are the one supported command and so many arguments.
func (o *options) command(name string, arguments int) {
	if len(o.words) > 0 {
		o.check(o.words[0] == name, "the command %s is not supported: only %s is", o.words[0], name)
	}
	o.check(len(o.words) == 1+arguments, "expected the command %s with %d arguments", name, arguments)
}

func runCub(v *invocation) error {
	v.command("kafka-ready", 2)
	if v.err != nil {
		return v.err
	}
	expected, expectedErr := strconv.Atoi(v.words[1])
	seconds, secondsErr := strconv.ParseInt(v.words[2], 10, 32)
	v.check(expectedErr == nil && secondsErr == nil, "the number of brokers and the timeout must be numbers")
	p := v.clientProperties("config", "")
	v.check(p["bootstrap.servers"] != "", "-b HOST:PORT is required")
	if v.has("security-protocol") {
		p.setDefault("security.protocol", v.value("security-protocol"))
		v.check(p["security.protocol"] == v.value("security-protocol"), "-s differs from security.protocol in the file")
	}
	c, err := v.connect(p)
	if err != nil {
		return err
	}
	defer c.close()
	c.timeout = time.Duration(seconds) * time.Second
	found := 0
	request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	_, err = send(c, "listNodes", request, func(r *kmsg.MetadataResponse) error {
		found = len(r.Brokers)
		if found < expected {
			return newException(kerr.LeaderNotAvailable, fmt.Sprintf("Expected %d brokers but found only %d.", expected, found))
		}
		return nil
	})
	if errors.Is(err, kerr.RequestTimedOut) {
		return kafkaErrorf("Expected %d brokers but found only %d.", expected, found)
	}
	return err
}

func runCluster(v *invocation) error {
	v.command("cluster-id", 0)
	v.require("bootstrap-server")
	const notice = "Option --%s has been deprecated and will be removed in a future version. Use --%s instead.\n"
	c, err := v.connect(v.clientProperties(v.renamed("config", "command-config", notice), ""))
	if err != nil {
		return err
	}
	defer c.close()
	r, err := c.brokers()
	if err == nil {
		v.printf("Cluster ID: %s\n", orNull(r.ClusterID))
	}
	return err
}

type replicaState = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

func runQuorum(v *invocation) error {
	v.command("describe", 0)
	v.require("bootstrap-server")
	v.require("status")
	c, err := v.connectAdmin()
	if err != nil {
		return err
	}
	defer c.close()
	metadata, err := c.brokers()
	if err != nil {
		return err
	}
	request := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}}
	var quorum kmsg.DescribeQuorumResponseTopicPartition
	var leader int
	r, err := send(c, "describeMetadataQuorum", request, func(r *kmsg.DescribeQuorumResponse) error {
		if r.ErrorCode != 0 || len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
			return cmp.Or[error](responseError(r.ErrorCode, r.ErrorMessage), kerr.UnknownServerError)
		}
		quorum = r.Topics[0].Partitions[0]
		leader = slices.IndexFunc(quorum.CurrentVoters,
			func(s replicaState) bool { return s.ReplicaID == quorum.LeaderID })
		if quorum.ErrorCode == 0 && leader < 0 {
			return kerr.LeaderNotAvailable
		}
		return responseError(quorum.ErrorCode, quorum.ErrorMessage)
	})
	if err != nil {
		return err
	}
	lag, lagTime := followerLag(quorum.CurrentVoters[leader], quorum.CurrentVoters)
	line := func(label string, value any) { v.printf("%-24s%v\n", label+":", value) }
	line("ClusterId", orNull(metadata.ClusterID))
	line("LeaderId", quorum.LeaderID)
	line("LeaderEpoch", quorum.LeaderEpoch)
	line("HighWatermark", quorum.HighWatermark)
	line("MaxFollowerLag", lag)
	line("MaxFollowerLagTimeMs", lagTime)
	line("CurrentVoters", formatReplicas(quorum.CurrentVoters, r.Nodes))
	line("CurrentObservers", formatReplicas(quorum.Observers, r.Nodes))
	return nil
}

// followerLag returns how far the last voter is behind. The time is -1 if it is not known.
func followerLag(leader replicaState, voters []replicaState) (records, ms int64) {
	last := slices.MinFunc(voters, func(a, b replicaState) int { return cmp.Compare(a.LogEndOffset, b.LogEndOffset) })
	records = leader.LogEndOffset - last.LogEndOffset
	switch {
	case last.ReplicaID == leader.ReplicaID:
		return 0, 0
	case leader.LastCaughtUpTimestamp < 0 || last.LastCaughtUpTimestamp < 0:
		return records, -1
	}
	return records, leader.LastCaughtUpTimestamp - last.LastCaughtUpTimestamp
}

func formatReplicas(replicas []replicaState, nodes []kmsg.DescribeQuorumResponseNode) string {
	var texts []string
	for _, r := range replicas {
		text := fmt.Sprintf(`{"id": %d`, r.ReplicaID)
		if r.ReplicaDirectoryID != [16]byte{} {
			text += fmt.Sprintf(`, "directoryId": "%s"`, formatUUID(r.ReplicaDirectoryID))
		}
		var endpoints []string
		if i := slices.IndexFunc(nodes,
			func(n kmsg.DescribeQuorumResponseNode) bool { return n.NodeID == r.ReplicaID }); i >= 0 {
			for _, l := range nodes[i].Listeners {
				endpoints = append(endpoints, fmt.Sprintf(`"%s://%s"`, l.Name,
					net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))))
			}
		}
		if endpoints != nil {
			text += `, "endpoints": [` + strings.Join(endpoints, ", ") + "]"
		}
		texts = append(texts, text+"}")
	}
	return "[" + strings.Join(texts, ", ") + "]"
}
