//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/catalog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	icetable "github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const lakeTopic, warehouseSetting = "lake", "iceberg.catalog.warehouse"

func init() {
	register(kind{name: "iceberg", title: "Iceberg sink with upserts", topics: []string{lakeTopic},
		promise: "Each key has one row with its last value, and a deleted key has none. After a restore, the sink " +
			"needs [the command in its error](../connect/failover.md#if-a-sink-fails).",
		build: func(s *site) workload {
			return &icebergSink{
				connectorWorker: connectorWorker{site: s, name: lakeTopic, ledger: s.newLedger()}}
		}})
}

var seekCommand = regexp.MustCompile(`troupe (group seek \S+( \w+:\d+=\d+)+)`)

// icebergSink writes a table in a directory. Each step adds a key, and changes some with names.
type icebergSink struct {
	connectorWorker
	producer *kgo.Client
	// maySeek is set after a setback for which the manual has the user set the offsets.
	maySeek bool
}

func (s *icebergSink) create(ctx context.Context) error {
	if err := s.createWorker(ctx); err != nil {
		return err
	}
	return s.put(ctx, map[string]string{"connector.class": "IcebergSink", "topics": s.name,
		warehouseSetting: filepath.Dir(s.file), "iceberg.tables.upsert-mode-enabled": "true",
		"key.converter": "StringConverter", "commit.interval.ms": "2000"})
}

func (s *icebergSink) start(ctx context.Context) (err error) {
	// The keys with names stay in the first partition, so that they keep their order.
	byNumber := func(r *kgo.Record, partitions int) int {
		number, _ := strconv.Atoi(string(r.Key))
		return number % partitions
	}
	s.producer, err = s.site.client(kgo.RecordPartitioner(
		kgo.BasicConsistentPartitioner(func(string) func(*kgo.Record, int) int { return byNumber })))
	return cmp.Or(err, s.connectorWorker.start(ctx))
}

func (s *icebergSink) stop() {
	if s.producer != nil {
		s.producer.Close()
		s.producer = nil
	}
	s.connectorWorker.stop()
}

func (s *icebergSink) resume(_ context.Context, after setback) error {
	s.maySeek = after.mirror == ""
	return nil
}

func rowValue(id int) string { return fmt.Sprintf(`{"id":%d}`, id) }

func (s *icebergSink) row(key string, id int) *kgo.Record {
	return &kgo.Record{Topic: s.name, Key: []byte(key), Value: []byte(rowValue(id))}
}

func (s *icebergSink) step(ctx context.Context) error {
	return s.ledger.record(func(id int) error {
		// The check reads what has arrived.
		s.producer.Produce(ctx, s.row(fmt.Sprint("slot", id%3), id), nil)
		s.producer.Produce(ctx, &kgo.Record{Topic: s.name, Key: fmt.Append(nil, "slot", (id+1)%3)}, nil)
		return cmp.Or(sendRecord(ctx, s.producer, s.row("latest", id)),
			sendRecord(ctx, s.producer, s.row(strconv.Itoa(id), id)))
	})
}

func (s *icebergSink) check(ctx context.Context) error {
	err := s.withStatus(ctx, s.compareRows(ctx))
	if command := seekCommand.FindStringSubmatch(fmt.Sprint(err)); command != nil && s.maySeek {
		if _, err := s.site.troupe(ctx, strings.Fields(command[1])...); err != nil {
			return err
		}
		s.maySeek = false
	}
	return err
}

func (s *icebergSink) compareRows(ctx context.Context) error {
	records, readErr := s.site.read(ctx, s.name)
	var ids []int
	got, want := map[string]string{}, map[string]string{}
	err := s.readTable(ctx, func(key string, id int) {
		got[key] += rowValue(id)
		if key == strconv.Itoa(id) {
			ids = append(ids, id)
		}
	})
	for _, r := range records {
		want[string(r.Key)] = string(r.Value)
	}
	for key, value := range want {
		if got[key] != value {
			err = cmp.Or(err, fmt.Errorf("the key %s has the rows %q, and the last value %q", key, got[key], value))
		}
	}
	return cmp.Or(readErr, err, s.ledger.exactlyOnce(ids))
}

// readTable uses our own reader, which needs no JVM. tests/connect has the independent ones.
func (s *icebergSink) readTable(ctx context.Context, visit func(key string, id int)) error {
	dir := filepath.Dir(s.file)
	config, err := connect.NewConfig(catalog.Settings(), map[string]string{warehouseSetting: dir})
	if err != nil {
		return err
	}
	c, err := catalog.Open(&connect.Task{Config: config, Directories: connect.Directories{dir}})
	if err != nil {
		return err
	}
	defer c.Close()
	name, _ := catalog.ParseName(s.name)
	t, err := icetable.Open(ctx, c, name, icetable.Options{})
	if err != nil {
		return err
	}
	files, err := t.Files(ctx)
	if err != nil {
		return err
	}
	files = slices.DeleteFunc(files, func(e spec.Entry) bool { return e.File.Content != spec.Data })
	return t.ReadLive(ctx, files, t.Metadata().Schema(), func(_ *spec.Entry, _ int64, row []any) error {
		visit(row[1].(string), int(row[0].(int64)))
		return nil
	})
}

// plantLoss deletes a record before the sink has read it.
func (s *icebergSink) plantLoss(ctx context.Context) error {
	send := func(id int) error { return sendRecord(ctx, s.site.admin, s.row(strconv.Itoa(id), id)) }
	return cmp.Or(s.ledger.record(send), s.site.dropRecords(ctx, s.name))
}
