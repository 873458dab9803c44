//go:build integration

package undelete

import (
	"errors"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/ids"
	"github.com/troupe-broker/troupe/tests/wait"
)

func (c cluster) topicID(name string) [16]byte {
	c.t.Helper()
	topics, err := c.kadm().ListTopics(c.ctx(), name)
	c.must(errors.Join(err, topics.Error()))
	return topics[name].ID
}

// codesOf returns the error code of each request that names a topic by its id. It deletes the
// topic if the id serves it.
func (c cluster) codesOf(id [16]byte) map[string]int16 {
	c.t.Helper()
	node, codes := c.NewClient(c.t).Broker(1), map[string]int16{}
	ask := func(q kmsg.Request) kmsg.Response {
		r, err := node.Request(c.ctx(), q)
		c.must(err)
		return r
	}
	codes["Metadata"] = ask(&kmsg.MetadataRequest{
		Topics: []kmsg.MetadataRequestTopic{{TopicID: id}}}).(*kmsg.MetadataResponse).Topics[0].ErrorCode
	produce := kmsg.NewPtrProduceRequest()
	produce.Topics = []kmsg.ProduceRequestTopic{{TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}
	codes["Produce"] = ask(produce).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Topics = []kmsg.FetchRequestTopic{
		{TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
	codes["Fetch"] = ask(fetch).(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode
	share := &kmsg.ShareFetchRequest{GroupID: new("q"), MemberID: new("AAAAAAAAAAAAAAAAAAAAAQ"), MaxRecords: 1,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}}
	codes["ShareFetch"] = ask(share).(*kmsg.ShareFetchResponse).Topics[0].Partitions[0].ErrorCode
	commit := &kmsg.OffsetCommitRequest{Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{TopicID: id, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}}
	codes["OffsetCommit"] = ask(commit).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
	offsets := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1,
		Topics: []kmsg.OffsetFetchRequestGroupTopic{{TopicID: id, Partitions: []int32{0}}}}}}
	codes["OffsetFetch"] = ask(offsets).(*kmsg.OffsetFetchResponse).Groups[0].Topics[0].Partitions[0].ErrorCode
	codes["DeleteTopics"] = ask(&kmsg.DeleteTopicsRequest{TimeoutMillis: 5000,
		Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}).(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode
	return codes
}

func TestAnIDServesOnlyItsName(t *testing.T) {
	c := start(t, 1)
	c.run("topic create orders -p 1")
	c.write("orders", "a")
	c.commit("orders", 1)
	first := c.topicID("orders")
	c.run("topic delete orders")
	c.run("topic undelete orders --as old")
	second := c.topicID("old")
	c.restart()
	c.wantOffsets("old=1")
	for request, code := range c.codesOf(first) {
		if code != kerr.UnknownTopicID.Code {
			t.Errorf("%s by the former id: code %d", request, code)
		}
	}
	for request, code := range c.codesOf(second) {
		if code == kerr.UnknownTopicID.Code {
			t.Errorf("%s refuses the present id", request)
		}
	}
	listed := c.deleted()[0]
	if listed.ID != ids.TopicID(second).String() || listed.Records != 1 {
		t.Fatalf("%+v", listed)
	}
	c.run("topic undelete old --as orders --id " + listed.ID)
	if c.topicID("orders") != first {
		t.Error("the first name has not got its id back")
	}
	c.run("topic delete orders")
	c.run("topic undelete orders --as old")
	c.run("topic delete old")
	c.run("topic delete old --purge --id " + listed.ID)
	c.awaitNoFiles(ids.TopicID(first).String())
}

func TestGroupsQueuesAndBackupsWorkUnderANewName(t *testing.T) {
	c := start(t, 1)
	c.run("queue create orders --partitions 1")
	c.write("orders", "a")
	c.run("topic delete orders")
	c.run("topic undelete orders --as old")
	c.write("old", "b")

	member := c.NewClient(t, kgo.ServerSideBalancer(), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("old"))
	worker := c.NewClient(t, kgo.ShareGroup("orders"), kgo.ConsumeTopics("old"))
	for _, client := range []*kgo.Client{member, worker} {
		for read := 0; read < 2; {
			fetches := client.PollFetches(c.ctx())
			c.must(fetches.Err())
			read += fetches.NumRecords()
			if client == worker {
				fetches.EachRecord(func(r *kgo.Record) { r.Ack(kgo.AckAccept) })
			}
		}
	}
	c.must(errors.Join(member.CommitUncommittedOffsets(c.ctx()), worker.FlushAcks(c.ctx())))
	described, err := c.kadm().DescribeConsumerGroups(c.ctx(), "g")
	if err != nil || len(described["g"].Members) != 1 {
		t.Fatalf("%+v, %v", described, err)
	}
	c.wantOffsets("old=2")

	store, other := t.TempDir(), start(t, 1)
	c.run("backup create " + store)
	other.run("restore " + store)
	other.wantValues("old", "a", "b")
	if other.topicID("old") != c.topicID("old") {
		t.Error("the restored topic has another id than clients knew")
	}
}

func TestBucketsKeepTheirKeysUnderANewName(t *testing.T) {
	c := start(t, 1)
	conn, err := nats.Connect(c.Nodes[0].NATS)
	c.must(err)
	defer conn.Close()
	js, _ := jetstream.New(conn)
	create := func(value string) {
		kv, err := js.CreateKeyValue(c.ctx(), jetstream.KeyValueConfig{Bucket: "now"})
		c.must(err)
		files, err := js.CreateObjectStore(c.ctx(), jetstream.ObjectStoreConfig{Bucket: "now"})
		c.must(err)
		_, kvErr := kv.PutString(c.ctx(), "a.b", value)
		_, err = files.PutString(c.ctx(), "file", value)
		c.must(errors.Join(kvErr, err))
	}
	create("old")
	c.must(errors.Join(js.DeleteKeyValue(c.ctx(), "now"), js.DeleteObjectStore(c.ctx(), "now")))
	create("now")
	c.refused("topic undelete KV_now --as plain", "begins with KV_")
	c.refused("topic undelete OBJ_now --as KV_old", "begins with OBJ_")
	c.run("topic undelete KV_now --as KV_old")
	c.run("topic undelete OBJ_now --as OBJ_old", "still name the bucket now")
	for _, bucket := range []string{"old", "now"} {
		kv, err := js.KeyValue(c.ctx(), bucket)
		c.must(err)
		files, err := js.ObjectStore(c.ctx(), bucket)
		c.must(err)
		entry, err := kv.Get(c.ctx(), "a.b")
		c.must(err)
		content, err := files.GetString(c.ctx(), "file")
		if err != nil || content != bucket || string(entry.Value()) != bucket {
			t.Fatalf("%s has %q and %q: %v", bucket, entry.Value(), content, err)
		}
		_, kvErr := kv.Update(c.ctx(), "a.b", nil, entry.Revision())
		_, err = files.PutString(c.ctx(), "file", "next")
		c.must(errors.Join(kvErr, err))
	}
}

func TestAMemberThatSubscribesToBothNamesGetsTheNewID(t *testing.T) {
	c := start(t, 1)
	c.run("topic create orders -p 1")
	client, both := c.NewClient(t), []string{"orders", "old"}
	consumer := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	consumer.Group = "g"
	consumer.MemberID = "AAAAAAAAAAAAAAAAAAAAAQ"
	consumer.RebalanceTimeoutMillis = 60_000
	consumer.SubscribedTopicNames = both
	consumer.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	worker := &kmsg.ShareGroupHeartbeatRequest{GroupID: "q", MemberID: consumer.MemberID, SubscribedTopicNames: both}
	var consumes, works [16]byte
	awaitAssignments := func(topic string) {
		want := c.topicID(topic)
		wait.Until(t, patience, "both members get "+topic, func() bool {
			if r, err := consumer.RequestWith(c.ctx(), client); err == nil && r.ErrorCode == 0 {
				consumer.MemberEpoch = r.MemberEpoch
				consumer.SubscribedTopicNames = nil
				if r.Assignment != nil && len(r.Assignment.Topics) > 0 {
					consumes = r.Assignment.Topics[0].TopicID
				}
			}
			if r, err := worker.RequestWith(c.ctx(), client); err == nil && r.ErrorCode == 0 {
				worker.MemberEpoch = r.MemberEpoch
				worker.SubscribedTopicNames = nil
				if r.Assignment != nil && len(r.Assignment.TopicPartitions) > 0 {
					works = r.Assignment.TopicPartitions[0].TopicID
				}
			}
			return consumes == want && works == want
		})
	}
	awaitAssignments("orders")
	c.run("topic delete orders")
	c.run("topic undelete orders --as old")
	awaitAssignments("old")
}
