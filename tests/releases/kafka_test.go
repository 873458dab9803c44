//go:build integration

package releases

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// longestTransaction is the default of transaction.max.timeout.ms.
const longestTransaction = 15 * time.Minute

// fill stores something of every kind that the node's level has.
func (n *node) fill(t *testing.T) {
	n.fillOrders(t)
	n.fillCompacted(t)
	n.fillTransactions(t)
	admin := kadm.NewClient(n.clients(t))
	n.createTopic(t, "deleted", 1)
	produce(t, n.clients(t), numbered("deleted", 0))
	_, err := admin.DeleteTopic(t.Context(), "deleted")
	must(t, err)
	n.setClusterSetting(t)
	if n.level >= 2 {
		fillAccess(t, admin)
		n.fillStreams(t)
	}
	if n.level >= 3 {
		n.fillRegistry(t)
	}
}

// setClusterSetting stores the only setting that a fixture has for all nodes.
func (n *node) setClusterSetting(t *testing.T) {
	change := []kadm.AlterConfig{{Name: "message.max.bytes", Value: new("2000000")}}
	altered, err := kadm.NewClient(n.clients(t)).AlterBrokerConfigs(t.Context(), change)
	must(t, err)
	must(t, altered[0].Err)
}

// fillMore adds records, and commits the offsets of a group without members.
func (n *node) fillMore(t *testing.T) {
	client := n.clients(t)
	for i := range 10 {
		produce(t, client, numbered("orders", 200+i))
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, At: 17, LeaderEpoch: -1, Metadata: "a note"})
	must(t, kadm.NewClient(client).CommitAllOffsets(t.Context(), "assigned", offsets))
}

// fillOrders writes several segments with every codec, and deletes the first records.
func (n *node) fillOrders(t *testing.T) {
	n.createTopic(t, "orders", 2, "segment.bytes", "1024", "index.interval.bytes", "256")
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for i, codec := range codecs {
		client := n.clients(t, kgo.ProducerBatchCompression(codec), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		for batch := range 4 {
			var records []*kgo.Record
			for j := range 10 {
				r := numbered("orders", 40*i+10*batch+j)
				r.Partition = int32(batch % 2)
				records = append(records, r)
			}
			produce(t, client, records...)
		}
	}
	var start kadm.Offsets
	start.AddOffset("orders", 0, 3, -1)
	deleted, err := kadm.NewClient(n.clients(t)).DeleteRecords(t.Context(), start)
	must(t, err)
	must(t, deleted.Error())
}

// fillCompacted waits until each key is left once, so that no later compaction changes the topic.
func (n *node) fillCompacted(t *testing.T) {
	const keys, uniqueKeys = 5, 12
	n.createTopic(t, "profiles", 1, "cleanup.policy", "compact", "segment.bytes", "512", "min.cleanable.dirty.ratio", "0.01")
	client := n.clients(t)
	for i := range 30 + uniqueKeys {
		r := numbered("profiles", i)
		switch {
		case i == 29:
			r.Value = nil
		case i > 29:
			r.Key = r.Value
		}
		produce(t, client, r)
	}
	await(t, "compaction", func() string {
		if left := len(n.values(t, "profiles")); left != keys+uniqueKeys {
			return fmt.Sprint(left, " records are left")
		}
		return ""
	})
}

// fillTransactions commits and aborts transactions. The last one also has the offsets of a group.
func (n *node) fillTransactions(t *testing.T) {
	n.createTopic(t, "payments", 2, "segment.bytes", "1024")
	producer := n.clients(t, kgo.TransactionalID("payer"))
	for i := range 12 {
		transact(t, producer, i%3 != 0, numbered("payments", 3*i), numbered("payments", 3*i+1), numbered("payments", 3*i+2))
	}
	member := n.clients(t, kgo.TransactionalID("biller"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	session, err := kgo.NewGroupTransactSession(member.Opts()...)
	member.Close()
	must(t, err)
	defer session.Close()
	must(t, session.PollRecords(t.Context(), 25).Err())
	must(t, session.Begin())
	produce(t, session.Client(), numbered("payments", 100))
	if isCommitted, err := session.End(t.Context(), kgo.TryCommit); !isCommitted {
		t.Fatalf("the group's transaction is not committed: %v", err)
	}
}

func fillAccess(t *testing.T, admin *kadm.Client) {
	users, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "anna", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})
	must(t, err)
	must(t, users.Error())
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:anna").Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead, kadm.OpWrite),
		kadm.NewACLs().Allow("User:anna").Topics("p").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpAll),
		kadm.NewACLs().Deny("User:anna").Topics("payments").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite),
	} {
		created, err := admin.CreateACLs(t.Context(), acls)
		must(t, err)
		must(t, created[0].Err)
	}
	quotas, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("anna")}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 5e6}}}})
	must(t, err)
	must(t, quotas[0].Err)
}

// describe returns all that fill and fillMore have stored, as clients see it. It changes nothing.
func (n *node) describe(t *testing.T) map[string][]string {
	lists, admin := map[string][]string{}, kadm.NewClient(n.clients(t))
	for _, topic := range []string{"orders", "profiles", "payments"} {
		n.describeTopic(t, topic, lists)
	}
	describeMetadata(t, admin, lists)
	for _, group := range []string{"assigned", "billing"} {
		offsets, err := admin.FetchOffsets(t.Context(), group)
		must(t, err)
		must(t, offsets.Error())
		for _, o := range offsets.Sorted() {
			lists["groups"] = append(lists["groups"], fmt.Sprintf("%s at %s/%d/%d, epoch %d, %q", group, o.Topic, o.Partition, o.At, o.LeaderEpoch, o.Metadata))
		}
	}
	if n.level >= 2 {
		describeAccess(t, admin, lists)
		n.describeStreams(t, lists)
	}
	if n.level >= 3 {
		n.describeRegistry(t, lists)
	}
	return lists
}

// describeMetadata adds the topics, and the settings that were made for them or for the cluster.
func describeMetadata(t *testing.T, admin *kadm.Client, lists map[string][]string) {
	topics, err := admin.ListTopics(t.Context())
	must(t, err)
	delete(topics, "pending")
	for _, topic := range topics.Sorted() {
		lists["topics"] = append(lists["topics"], fmt.Sprintf("%s %x with %d partitions", topic.Topic, topic.ID[:], len(topic.Partitions)))
	}
	ofTopics, err := admin.DescribeTopicConfigs(t.Context(), "orders", "profiles", "payments")
	must(t, err)
	ofCluster, err := admin.DescribeBrokerConfigs(t.Context())
	must(t, err)
	for _, resource := range append(ofTopics, ofCluster...) {
		must(t, resource.Err)
		for _, c := range resource.Configs {
			isSet := c.Source == kmsg.ConfigSourceDynamicTopicConfig || c.Source == kmsg.ConfigSourceDynamicDefaultBrokerConfig
			if isSet && c.Key != "backup.last" { // a backup sets that after its cut
				lists["settings"] = append(lists["settings"], fmt.Sprintf("%q %s=%s", resource.Name, c.Key, c.MaybeValue()))
			}
		}
	}
	slices.Sort(lists["settings"])
}

func describeAccess(t *testing.T, admin *kadm.Client, lists map[string][]string) {
	var access []string
	users, err := admin.DescribeUserSCRAMs(t.Context(), "anna")
	must(t, err)
	must(t, users.Error())
	for _, c := range users["anna"].CredInfos {
		access = append(access, fmt.Sprintf("anna has mechanism %d with %d iterations", c.Mechanism, c.Iterations))
	}
	acls, err := admin.DescribeACLs(t.Context(), kadm.NewACLs().AnyResource().Allow().AllowHosts().Deny().DenyHosts().
		ResourcePatternType(kadm.ACLPatternAny).Operations(kadm.OpAny))
	must(t, err)
	for _, a := range acls[0].Described {
		access = append(access, fmt.Sprintf("%s %s %s %s %s %s %s", a.Principal, a.Host, a.Permission, a.Operation, a.Type, a.Pattern, a.Name))
	}
	quotas, err := admin.DescribeClientQuotas(t.Context(), false, nil)
	must(t, err)
	for _, q := range quotas {
		access = append(access, fmt.Sprintf("%s has %s=%g", *q.Entity[0].Name, q.Values[0].Key, q.Values[0].Value))
	}
	lists["users, ACLs and quotas"] = slices.Sorted(slices.Values(access))
}
