package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/records/filter"
	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/polling"
)

// consumeFlags are the flags of the command.
type consumeFlags struct {
	clusterAddress
	from, to   string
	group      string
	queue, ack string
	untilEnd   bool
	partitions []int32
	count      int64
	format     string
	json       bool
	committed  bool
	registry   registryFlags
	raw, exact bool
	newGroup   bool
	search     searchFlags
}

func newConsume() *cobra.Command {
	var s consumeFlags
	c := &cobra.Command{
		Use: "consume TOPIC", Short: "Consume records and print one per line", Args: cobra.ExactArgs(1),
		Example: `  troupe consume orders --from start --until-end
  troupe consume orders --from 1h --json
  troupe consume orders --from 2026-11-20T12:00:00Z --to 2026-11-20T13:00:00Z --partition 3
  troupe consume orders --format '%p/%o %t %k: %v\n'
  troupe consume orders --until-end --record-key anna --filter 'value.total > 100'
  troupe consume orders --group billing --from start
  troupe consume jobs --queue workers --count 1 --ack reject
  troupe consume orders --registry localhost:8081`,
		Long: `Consume records and print one per line. Without --until-end, --to or --count it runs until it is interrupted, or until the
program that reads its output ends. TOPIC/3 reads only partition 3. While no broker answers it reports what it waits for, and it
gives up after --timeout. It warns of records that are deleted before it reads them, and with an end it then exits with 1.

--from and --to take start, end, an offset, -N (N before the end), a time like 2026-11-20T12:00:00Z, or how long ago, like 1h30m.
They take the other spellings of 'troupe group reset --to' too, such as earliest and Unix times.
--format takes value, key-value, json, or a template: %k key, %v value, %h headers, %t milliseconds, %T time, %p partition, %o offset,
%n topic, %d delivery count, \n and \t.

With --group it reads as a member of the group: the group assigns partitions, and it continues from the committed offsets. --from is
for partitions without one. It commits what it has printed; after a crash records may be printed again, and none is skipped.

With --queue it reads as a member of a share group, and acknowledges what it has printed according to --ack. A new group begins at its
setting share.auto.offset.reset. --until-end ends when no record is ready or in flight, and does not wait for delayed ones.
--ack release prints each ready record once, releases them all, and ends. That counts as one failed delivery each.

If a schema registry is configured, keys and values with a schema id are printed as JSON. One that cannot be decoded is printed as it is
stored, and the first such record causes a warning. --json adds key_schema_id and value_schema_id, or key_error and value_error.
If none is configured, a terminal and a search such as --filter use the cluster's own registry.
'troupe produce --json' writes the output of --json back to a topic.`,
		RunE: func(c *cobra.Command, args []string) error { return s.run(c, args[0]) },
	}
	s.flag(c)
	s.waitForBrokers(c, true)
	s.registry.flag(c, &s.clusterAddress, brokersLogin)
	s.search.flags(c)
	f := c.Flags()
	f.BoolVar(&s.raw, "raw", false, "print records as stored, without decoding them through the schema registry")
	f.StringVar(&s.from, "from", "end", "where to start: start, end, an offset or a time; with --until-end or --to the default is start")
	f.StringVar(&s.to, "to", "", "stop before this offset or time")
	f.StringVarP(&s.group, "group", "g", "", "read as a member of this `group`")
	f.StringVar(&s.queue, "queue", "", "read as a member of this share `group`")
	f.BoolVar(&s.newGroup, "new-group", false, newGroupHelp)
	f.StringVar(&s.ack, "ack", "accept", "with --queue, how to acknowledge each printed record: accept, release or reject")
	f.BoolVar(&s.untilEnd, "until-end", false, "exit at the current end of the topic")
	f.Int32SliceVar(&s.partitions, "partition", nil, "only these partitions")
	f.Int64VarP(&s.count, "count", "n", 0, "exit after this many records")
	f.StringVarP(&s.format, "format", "f", "value", "output format: value, key-value, json or a template")
	f.BoolVar(&s.json, "json", false, "write a line of JSON for each record: --format json")
	f.BoolVar(&s.exact, "exact", false, "with --json, add the stored bytes of a decoded record if its JSON lacks some")
	f.BoolVar(&s.committed, "read-committed", true, "skip aborted transactions, and wait for open ones; =false prints them too")
	return c
}

func (s *consumeFlags) run(c *cobra.Command, topic string) error {
	if s.json {
		if c.Flags().Changed("format") {
			return usagef("--json and --format are two different formats: choose one")
		}
		s.format = "json"
	}
	asJSON := sync.OnceValues(func() (id string, err error) {
		err = s.withAdmin(c.Context(), func(a *kadm.Client) error {
			cluster, err := a.BrokerMetadata(c.Context())
			id = cluster.Cluster
			return err
		})
		return id, err
	})
	format, formatName, err := parseFormat(s.format, asJSON)
	if err != nil {
		return err
	}
	if s.untilEnd {
		if s.to != "" {
			return usagef("--until-end and --to are two different ends: choose one")
		}
		s.to = "end"
	}
	if s.to != "" && !c.Flags().Changed("from") {
		s.from = "start"
	}
	topic, s.partitions, err = withPartition(topic, s.partitions)
	if err != nil {
		return err
	}
	if err := s.checkQueueFlags(c); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, unread := whileRead(ctx, c.OutOrStdout())
	defer unread()
	format, registry, err := s.withRegistry(ctx, c, topic, format, formatName, asJSON)
	if err != nil {
		return err
	}
	format = format.forOutput(c.OutOrStdout())
	r := &recordPrinter{remaining: s.count, limited: s.count > 0, out: bufio.NewWriterSize(c.OutOrStdout(), 1<<16), format: format}
	r.search, err = s.newSearch(ctx, c, topic, registry)
	if err != nil {
		return err
	}
	s.wait.out = c.ErrOrStderr()
	r.export = recordfile.Export{Topic: topic, IsCommitted: s.committed, HasEnd: s.to != ""}
	r.export.IsJSON = formatName == "json"
	r.export.Warn = func(warning string) { printEscaped(s.wait.out, "troupe: warning: %s\n", warning) }
	return s.wait.during(ctx, func(ctx context.Context) error {
		err := s.begin(ctx, topic, r)
		if ctx.Err() != nil {
			err = nil // an interrupt is a normal end
		}
		if r.search != nil {
			for _, reason := range r.search.Omissions() {
				printEscaped(s.wait.out, "troupe: warning: %v\n", reason)
			}
		}
		return errors.Join(err, r.out.Flush(), r.export.Finish())
	})
}

// begin reads as a member of a group, or from partitions.
func (s *consumeFlags) begin(ctx context.Context, topic string, r *recordPrinter) (err error) {
	if s.queue != "" {
		return s.runQueue(ctx, topic, r)
	}
	if s.group != "" {
		return s.runGroup(ctx, topic, r)
	}
	r.ranges, err = s.ranges(ctx, topic)
	if err != nil {
		return err
	}
	return s.read(ctx, topic, r)
}

// ranges returns the first and the last offset to read of each partition.
func (s *consumeFlags) ranges(ctx context.Context, topic string) (map[int32]*offsetRange, error) {
	from, err := parseOffsetSpec("--from", s.from)
	if err != nil {
		return nil, err
	}
	to, err := parseOffsetSpec("--to", s.to)
	if err != nil {
		return nil, err
	}
	ranges := map[int32]*offsetRange{}
	err = s.withAdmin(ctx, func(a *kadm.Client) error {
		topics, err := existingTopics(ctx, a, topic)
		if err != nil {
			return err
		}
		for _, p := range topics[topic].Partitions.Numbers() {
			ranges[p] = &offsetRange{end: -1}
		}
		if err := s.keepChosen(topic, ranges); err != nil {
			return err
		}
		return s.waitForRanges(ctx, a, topic, from, to, ranges)
	})
	return ranges, err
}

// waitForRanges resolves the ranges. If an end is wanted, it waits for partitions without a leader.
func (s *consumeFlags) waitForRanges(ctx context.Context, a *kadm.Client, topic string, from, to offsets.Spec,
	ranges map[int32]*offsetRange) error {
	for {
		written := s.highWatermarks(ctx, a, topic, to.Kind == offsets.AtEnd)
		err := resolveRanges(ctx, a, s.committed, topic, from, to, ranges)
		written.Each(func(o kadm.ListedOffset) {
			if r := ranges[o.Partition]; err == nil && r != nil {
				s.warnOfTransaction(o, r.end)
			}
		})
		if err == nil || !kerr.IsRetriable(err) || ctx.Err() != nil {
			s.wait.arrived(false)
			return err
		}
		s.wait.begin()
		s.wait.failed(err.Error())
		delay.For(ctx, retryPause)
	}
}

// highWatermarks returns nil unless an open transaction could end the output early. They must be
// listed before the last stable offsets, so that new records do not look like a transaction.
func (s *consumeFlags) highWatermarks(ctx context.Context, a *kadm.Client, topic string, ends bool) kadm.ListedOffsets {
	if !s.committed || !ends {
		return nil
	}
	listed, _ := a.ListEndOffsets(ctx, topic) // the listing that follows reports errors
	return listed
}

func (s *consumeFlags) warnOfTransaction(highWatermark kadm.ListedOffset, end int64) {
	if o := highWatermark; o.Err == nil && end < o.Offset {
		printEscaped(s.wait.out, "troupe: warning: %s/%d has an open transaction, so offsets %d to %d are not read: "+
			"repeat the command when it has ended\n", o.Topic, o.Partition, end, o.Offset-1)
	}
}

// keepChosen removes the partitions that --partition does not name.
func (s *consumeFlags) keepChosen(topic string, ranges map[int32]*offsetRange) error {
	if len(s.partitions) == 0 {
		return nil
	}
	for _, p := range s.partitions {
		if ranges[p] == nil {
			return fmt.Errorf("%s has no partition %d: it has %d", topic, p, len(ranges))
		}
	}
	maps.DeleteFunc(ranges, func(p int32, _ *offsetRange) bool { return !slices.Contains(s.partitions, p) })
	return nil
}

func (s *consumeFlags) read(ctx context.Context, topic string, r *recordPrinter) error {
	offsets := map[int32]kgo.Offset{}
	for p, span := range r.ranges {
		if span.end > span.written && span.open() {
			printEscaped(s.wait.out, "troupe: %s/%d ends at offset %d, so --to %s waits for more records\n", topic, p, span.written, s.to)
		}
		r.export.WarnOfDeleted(logscan.Span{Partition: p, Start: span.next - span.deleted, End: span.next})
		if span.open() {
			offsets[p] = span.begin
			r.open++
		}
	}
	if r.open == 0 {
		return nil
	}
	client, err := s.dialConsumer(ctx, r, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: offsets}))
	if err != nil {
		return err
	}
	defer client.Close()
	return r.printAll(ctx, client)
}

// dialConsumer connects a client that fetches for r as the flags require.
func (s *consumeFlags) dialConsumer(ctx context.Context, r *recordPrinter, options ...kgo.Opt) (*kgo.Client, error) {
	probe, err := s.newClient()
	if err != nil {
		return nil, err
	}
	probe.Close()
	r.poller = polling.New("consume", probe)
	options = append(options, kgo.KeepControlRecords(), kgo.FetchMaxWait(500*time.Millisecond))
	if s.committed {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	return s.dial(ctx, append(options, r.poller.Options()...)...)
}

// offsetRange is the range to read of a partition.
type offsetRange struct {
	begin kgo.Offset // where the client begins
	next  int64      // the first offset that is not read yet; -1: not known
	end   int64      // the first offset that is not wanted; -1: none
	// written is the partition's end offset at the start of the command.
	written int64
	// deleted counts the offsets from --from on that were gone by then.
	deleted int64
}

func (s *offsetRange) open() bool { return s.end < 0 || s.next < s.end }

// recordPrinter prints records until every range is read or enough records are printed.
type recordPrinter struct {
	ranges    map[int32]*offsetRange
	open      int // ranges that are not read yet
	remaining int64
	limited   bool
	out       *bufio.Writer
	format    format
	poller    *polling.Poller
	export    recordfile.Export
	// search is nil if all records are printed.
	search *filter.Search
}

func (r *recordPrinter) printAll(ctx context.Context, client *kgo.Client) error {
	for r.open > 0 && (!r.limited || r.remaining > 0) {
		limited, stop := context.WithTimeout(ctx, pollTimeout)
		fetches := r.poller.Poll(limited, 0)
		stop()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			if s := r.ranges[p.Partition]; s != nil {
				r.export.Fetched(p.FetchPartition, s.next, s.end)
			}
		})
		if fetches.NumRecords() == 0 {
			r.closeExhausted(ctx, client)
		}
		for it := fetches.RecordIter(); !it.Done(); {
			if err := r.printRecord(it.Next()); err != nil {
				return err
			}
		}
		if err := r.out.Flush(); err != nil {
			return err
		}
		if err := fetchError(fetches); err != nil {
			return err
		}
	}
	return nil
}

// closeExhausted ends the ranges whose remaining records are gone.
func (r *recordPrinter) closeExhausted(ctx context.Context, client *kgo.Client) {
	var unread []logscan.Span
	for p, s := range r.ranges {
		if s.end <= s.written { // otherwise records can still come
			unread = append(unread, logscan.Span{Partition: p, Start: s.next, End: s.end})
		}
	}
	for _, p := range r.export.Exhausted(ctx, client, unread) {
		r.ranges[p].next = r.ranges[p].end
		r.open--
	}
}

func (r *recordPrinter) printRecord(record *kgo.Record) error {
	s := r.ranges[record.Partition]
	if !s.open() || r.limited && r.remaining == 0 {
		return nil
	}
	wanted := s.end < 0 || record.Offset < s.end
	s.next = record.Offset + 1
	if !s.open() {
		r.open--
	}
	if !wanted {
		return nil
	}
	return r.printMatching(record)
}

func (r *recordPrinter) printMatching(record *kgo.Record) error {
	if record.Attrs.IsControl() {
		r.export.Printed(record)
		return nil
	}
	if r.search != nil {
		if matches, err := r.search.Match(record); !matches || err != nil {
			return err
		}
	}
	r.remaining--
	r.export.Printed(record)
	return r.format(r.out, record)
}

// format writes one record.
type format func(w io.Writer, r *kgo.Record) error

// fetchError returns the error that ends the command after the records are printed.
func fetchError(fetches kgo.Fetches) error {
	for _, e := range fetches.Errors() {
		// The deadline is the poll's, and --timeout limits an outage.
		if !errors.Is(e.Err, context.DeadlineExceeded) && !polling.IsOutage(e.Err) {
			return fmt.Errorf("%s partition %d: %w", e.Topic, e.Partition, e.Err)
		}
	}
	return nil
}
