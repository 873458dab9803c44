package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has the steps that a trial takes itself, with franz-go, around the client under test.

// createTopic creates a topic with a replica on each node. Node 1 leads all partitions, so that
// one crash and one disk reach every trial. A setting is "name=value".
func (t *trial) createTopic(name string, partitions int32, settings ...string) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for p := range partitions {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: t.nodes()})
	}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	t.retry("create "+name, func() error {
		response, err := request.RequestWith(t.ctx, t.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(response.Topics[0].ErrorCode)
	})
	t.awaitPartitions(name, int(partitions))
}

func (t *trial) deleteTopic() {
	_, err := t.admin.DeleteTopic(t.ctx, t.name)
	t.must(err)
	t.awaitPartitions(t.name, 0)
}

// addPartition raises the number of partitions, or returns the broker's refusal.
func (t *trial) addPartition(total int) error {
	responses, err := t.admin.UpdatePartitions(t.ctx, total, t.name)
	t.must(err)
	if err := responses[t.name].Err; err != nil {
		return err
	}
	t.awaitPartitions(t.name, total)
	return nil
}

// awaitPartitions waits until every node reports so many partitions.
func (t *trial) awaitPartitions(topic string, count int) {
	for _, node := range t.nodes() {
		t.retry("the metadata of "+topic, func() error {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
			response, err := request.RequestWith(t.ctx, t.client.Broker(int(node)))
			if err == nil && len(response.Topics[0].Partitions) != count {
				err = fmt.Errorf("node %d does not report %d partitions", node, count)
			}
			return err
		})
	}
}

// newClient returns a client without cached metadata, which the caller closes.
func (t *trial) newClient(options ...kgo.Opt) *kgo.Client {
	client, err := t.connect(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.UnknownTopicRetries(-1))...)
	t.must(err)
	return client
}

// writeWith writes each value with itself as its key, at the time of the cluster's clock.
func (t *trial) writeWith(client *kgo.Client, topic string, partition int32, values ...string) {
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition,
			Key: []byte(value), Value: []byte(value), Timestamp: time.Now().Add(t.ahead)})
	}
	ctx, cancel := context.WithTimeout(t.ctx, patience)
	defer cancel()
	defer context.AfterFunc(ctx, client.Close)() // An idempotent producer outlasts its context.
	t.must(client.ProduceSync(ctx, records...).FirstErr())
}

func (t *trial) write(topic string, partition int32, values ...string) {
	client := t.newClient()
	defer client.Close()
	t.writeWith(client, topic, partition, values...)
}

func (t *trial) writeAborted(values []string) {
	client := t.newClient(kgo.TransactionalID(t.name))
	defer client.Close()
	t.retry("begin a transaction", client.BeginTransaction)
	t.writeWith(client, t.name, 0, values...)
	t.must(client.EndTransaction(t.ctx, kgo.TryAbort))
}

// catchesUpWithin writes marks to a partition until the consumer gets one. By then the consumer
// has got or skipped every earlier record of that partition.
func (t *trial) catchesUpWithin(limit time.Duration, consumer *driver, topic string, partition int32) bool {
	client := t.newClient()
	defer client.Close()
	mark := fmt.Sprint("mark-", time.Now().UnixNano())
	hasMark := func() bool { return slices.Contains(consumer.lines("record"), mark) }
	for end := time.Now().Add(limit); time.Now().Before(end); {
		if consumer.hasEnded() {
			t.Fatalf("the consumer has ended: %v", consumer.cmd.ProcessState)
		}
		t.writeWith(client, topic, partition, mark)
		if t.holdsWithin(2*time.Second, hasMark) {
			return true
		}
	}
	return false
}

func (t *trial) catchUp(consumer *driver, topic string, partition int32) {
	if !t.catchesUpWithin(patience, consumer, topic, partition) {
		t.Fatalf("the consumer gets no new record within %v", patience)
	}
}

// bounds returns the first offsets and the end offsets of a topic's partitions.
func (t *trial) bounds(topic string) (starts, ends kadm.ListedOffsets) {
	t.retry("the offsets of "+topic, func() error {
		var startErr, endErr error
		starts, startErr = t.admin.ListStartOffsets(t.ctx, topic)
		ends, endErr = t.admin.ListEndOffsets(t.ctx, topic)
		if len(starts[topic]) == 0 || len(starts[topic]) != len(ends[topic]) {
			return cmp.Or(startErr, endErr, errors.New("partitions are missing"))
		}
		return cmp.Or(startErr, endErr, starts.Error(), ends.Error())
	})
	return starts, ends
}

// stored returns all records that a topic has now.
func (t *trial) stored(topic string) (records []*kgo.Record) {
	starts, ends := t.bounds(topic)
	unread := map[int32]int64{} // the end offset of each partition that has more records
	for p, end := range ends[topic] {
		if starts[topic][p].Offset < end.Offset {
			unread[p] = end.Offset
		}
	}
	client := t.newClient(kgo.ConsumeTopics(topic), kgo.KeepControlRecords())
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.ctx, patience)
	defer cancel()
	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		t.must(fetches.Err())
		for record := range fetches.RecordsAll() {
			records = append(records, record)
			if record.Offset+1 >= unread[record.Partition] {
				delete(unread, record.Partition)
			}
		}
	}
	return records
}

func (t *trial) storedKeys() (keys []string) {
	for _, record := range t.stored(t.name) {
		keys = append(keys, string(record.Key))
	}
	return keys
}

// awaitRetention waits until retention has emptied a topic, and has then checked all others.
func (t *trial) awaitRetention(topic string) {
	t.until("retention empties "+topic, func() bool {
		starts, ends := t.bounds(topic)
		return starts[topic][0].Offset == ends[topic][0].Offset
	})
	t.sleep(3 * checkInterval)
}

// commitStart lets the group with a topic's name begin at that topic's first record.
func (t *trial) commitStart(name string) {
	var offsets kadm.Offsets
	offsets.AddOffset(name, 0, 0, -1)
	t.retry("commit for "+name, func() error { return t.admin.CommitAllOffsets(t.ctx, name, offsets) })
}

// hasCommit reports whether the group with a topic's name has an offset in its partition 0.
func (t *trial) hasCommit(name string) (has bool) {
	t.retry("the commits of "+name, func() error {
		offsets, err := t.admin.FetchOffsets(t.ctx, name)
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		offset, found := offsets.Lookup(name, 0)
		has = found && offset.At >= 0
		return err
	})
	return has
}

// awaitCommit lets a member read marks until it has committed. One mark is not always enough:
// KafkaJS may omit the commit of the first record after its start.
func (t *trial) awaitCommit(member *driver) {
	t.until("the group commits", func() bool {
		t.catchUp(member, t.name, 0)
		return t.holdsWithin(commitTime, func() bool { return t.hasCommit(t.name) })
	})
}
