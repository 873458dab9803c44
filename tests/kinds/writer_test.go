//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// writer is the part of a workload that owns a topic and produces to it.
type writer struct {
	site       *site
	ledger     *ledger
	topic      string
	partitions int32
	settings   []string
	producer   *kgo.Client
	// written has the acknowledged records by their IDs.
	written map[int]*kgo.Record
}

func newWriter(s *site, topic string, partitions int32, settings ...string) *writer {
	return &writer{site: s, ledger: s.newLedger(), topic: topic, partitions: partitions, settings: settings,
		written: map[int]*kgo.Record{}}
}

func (w *writer) create(ctx context.Context) error {
	return w.site.createTopic(ctx, w.topic, w.partitions, w.settings...)
}

func (w *writer) remove(ctx context.Context) error { return w.site.deleteTopics(ctx, w.topic) }

func (w *writer) start(context.Context) error { return w.connect() }

func (w *writer) connect(opts ...kgo.Opt) (err error) {
	w.producer, err = w.site.client(append(opts, kgo.DefaultProduceTopic(w.topic), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	return err
}

func (w *writer) stop() {
	if w.producer != nil {
		w.producer.Close()
		w.producer = nil
	}
}

// produce is ProduceSync, but also ends with its context while the record is in flight.
func (w *writer) produce(ctx context.Context, r *kgo.Record) error {
	done := make(chan error, 1)
	w.producer.Produce(ctx, r, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// write produces a record whose value is the ledger's next ID.
func (w *writer) write(ctx context.Context, r *kgo.Record) error {
	return w.ledger.record(func(id int) error {
		r.Value = []byte(strconv.Itoa(id))
		if err := w.produce(ctx, r); err != nil {
			return err
		}
		w.written[id] = r
		return nil
	})
}

// lastPartition returns the highest partition. It looks for new ones at every third record.
func (w *writer) lastPartition(ctx context.Context) int32 {
	if len(w.written)%3 == 0 {
		if topic, err := w.site.describe(ctx, w.topic); err == nil && int32(len(topic.Partitions)) > w.partitions {
			w.partitions = int32(len(topic.Partitions))
			w.producer.ForceMetadataRefresh()
		}
	}
	return w.partitions - 1
}

// read returns the topic's records. It checks that they have the offsets and timestamps with which
// they were acknowledged, and that the topic has its settings.
func (w *writer) read(ctx context.Context) ([]*kgo.Record, error) {
	records, err := w.site.read(ctx, w.topic)
	if err != nil {
		return nil, err
	}
	place := func(r *kgo.Record) string {
		return fmt.Sprintf("partition %d, offset %d, time %d", r.Partition, r.Offset, r.Timestamp.UnixMilli())
	}
	for _, r := range records {
		if was := w.written[idOf(r)]; was != nil && place(was) != place(r) {
			return nil, final{fmt.Errorf("record %d was written at %s, and is at %s", idOf(r), place(was), place(r))}
		}
	}
	return records, w.checkSettings(ctx)
}

func (w *writer) checkSettings(ctx context.Context) error {
	described, err := kadm.NewClient(w.site.admin).DescribeTopicConfigs(ctx, w.topic)
	if err != nil {
		return err
	}
	values := map[string]string{}
	for _, c := range described[0].Configs {
		values[c.Key] = c.MaybeValue()
	}
	for _, setting := range w.settings {
		if name, want, _ := strings.Cut(setting, "="); values[name] != want {
			return cmp.Or(described[0].Err, fmt.Errorf("%s is %q, want %s", name, values[name], want))
		}
	}
	return nil
}

// deleteThrough deletes a record, and those before it in its partition.
func (w *writer) deleteThrough(ctx context.Context, r *kgo.Record) error {
	var offsets kadm.Offsets
	offsets.AddOffset(w.topic, r.Partition, r.Offset+1, -1)
	deleted, err := kadm.NewClient(w.site.admin).DeleteRecords(ctx, offsets)
	return cmp.Or(err, deleted.Error())
}
