package main

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/persistence/record"
)

const (
	topic      = "tiers"
	partitions = 4
	valueBytes = 1000
)

func (b *bench) createTopic(n *node, count int, tiered bool, settings map[string]*string) error {
	if settings == nil {
		settings = map[string]*string{}
	}
	settings["remote.storage.enable"] = new(strconv.FormatBool(tiered))
	_, err := kadm.NewClient(n.client).CreateTopic(b.ctx, int32(count), 1, settings, topic)
	return err
}

// coldSettings make records leave the disk once they are uploaded.
func coldSettings() map[string]*string { return map[string]*string{"local.retention.ms": new("1")} }

// produce writes the same number of records to each partition, without compression.
func (b *bench) produce(n *node, partitions, each int) error {
	value := make([]byte, valueBytes)
	rand.Read(value)
	result := kgo.AbortingFirstErrPromise(n.client)
	for i := range partitions * each {
		n.client.Produce(b.ctx, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Value: value}, result.Promise())
	}
	return result.Err()
}

// recordsOf returns how many records each partition has if the topic has so many megabytes.
func recordsOf(megabytes int) int { return megabytes * (1e6 / valueBytes) / partitions }

// uploadRest has the records uploaded that fill no object, and waits until each partition's tier
// ends at an offset.
func (b *bench) uploadRest(n *node, end int) error {
	admin := kadm.NewClient(n.client)
	_, err := admin.AlterBrokerConfigs(b.ctx, []kadm.AlterConfig{{Name: "remote.storage.upload.interval.ms", Value: new("100")}})
	if err != nil {
		return err
	}
	return b.awaitOffsets(func() (kadm.ListedOffsets, error) { return admin.ListLatestRemoteOffsets(b.ctx, topic) }, end-1)
}

// awaitCold waits until the disk has no partition's records, which end at an offset.
func (b *bench) awaitCold(n *node, end int) error {
	return b.awaitOffsets(func() (kadm.ListedOffsets, error) {
		return kadm.NewClient(n.client).ListLocalLogStartOffsets(b.ctx, topic)
	}, end)
}

func (b *bench) awaitOffsets(list func() (kadm.ListedOffsets, error), want int) error {
	return b.await(func() (bool, error) {
		time.Sleep(200 * time.Millisecond) // frequent requests would count as the broker's CPU time
		listed, err := list()
		reached := len(listed) > 0
		listed.Each(func(o kadm.ListedOffset) { reached = reached && o.Err == nil && o.Offset >= int64(want) })
		return reached, err
	})
}

// reader fetches one partition with a consumer's default limit of 1 MiB. It decodes no records,
// because the download that it is compared with does not either.
type reader struct {
	net.Conn
	partition int32
	offset    int64
	buffer    []byte
}

// fetch moves the offset past the batches of one response.
func (r *reader) fetch() error {
	const version, maxBytes = 11, 1 << 20
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition = r.partition
	p.FetchOffset = r.offset
	p.PartitionMaxBytes = maxBytes
	q := kmsg.NewPtrFetchRequest()
	q.Version = version
	q.MaxWaitMillis = 500
	q.MinBytes = 1
	q.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	body, err := r.exchange(q)
	response := kmsg.FetchResponse{Version: version}
	if err != nil {
		return err
	}
	if err := response.ReadFrom(body); err != nil || len(response.Topics) == 0 {
		return cmp.Or(err, fmt.Errorf("a fetch has the error code %d", response.ErrorCode))
	}
	got := response.Topics[0].Partitions[0]
	for rest := got.RecordBatches; len(rest) > 0; rest = rest[record.Batch(rest).Size():] {
		r.offset = record.Batch(rest).NextOffset()
	}
	return kerr.ErrorForCode(got.ErrorCode)
}

func (r *reader) exchange(q kmsg.Request) (body []byte, err error) {
	if err := r.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return nil, err
	}
	if _, err := r.Write(new(kmsg.RequestFormatter).AppendRequest(nil, q, 1)); err != nil {
		return nil, err
	}
	var header [8]byte // size and correlation id
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint32(header[:])) - 4
	r.buffer = slices.Grow(r.buffer[:0], size)[:size]
	_, err = io.ReadFull(r, r.buffer)
	return r.buffer, err
}

// read reads a partition from an offset until it has reached another.
func (b *bench) read(n *node, partition int, from, to int64) error {
	conn, err := new(net.Dialer).DialContext(b.ctx, "tcp", n.kafka)
	if err != nil {
		return err
	}
	r := &reader{Conn: conn, partition: int32(partition), offset: from}
	defer r.Close()
	for r.offset < to && err == nil {
		err = cmp.Or(r.fetch(), b.ctx.Err())
	}
	return err
}
