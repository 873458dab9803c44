package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// produceFlags are the flags of the command.
type produceFlags struct {
	clusterAddress
	separator   string
	key         []byte // of every record; nil: none, or that of its line
	base64      bool
	headers     []string
	compression string
	acks        string
	null        string
	partition   int32
	whole       bool
	encoder     recordEncoder

	json, raw, dryRun bool
	skip              int
	importer          recordfile.Import
}

func newProduce() *cobra.Command {
	var p produceFlags
	c := &cobra.Command{
		Use: "produce TOPIC [FILE...]", Short: "Produce one record per line of standard input or files", Args: cobra.MinimumNArgs(1),
		Example: `  echo 'hello' | troupe produce orders
  troupe produce orders --key-separator : --header source=shop --compression zstd orders.txt
  echo NULL | troupe produce customers --record-key alice --null NULL
  troupe produce pictures --whole *.png
  troupe produce orders --schema orders-value --registry localhost:8081 orders.jsonl
  troupe produce orders --json --keep-partitions saved.json`,
		Long: `Produce one record per line of standard input or files.

Text is read as UTF-8. \n and \r\n end a line, and a byte order mark is ignored. TOPIC/3 writes to partition 3.
While no broker acknowledges records it reports what it waits for, and it gives up after --timeout.

With --schema each line is JSON, which is encoded with the schema and gets its id. Blank lines are skipped. The command stops at the
first line that does not match the schema, after producing the earlier lines.

With --json the input has whole records, as 'troupe consume --json', the console, kcat, rpk, kaf, kafkactl, AKHQ
or kafbat export them. They keep their keys, headers, timestamps and schemas. See docs/develop/replay.md.`,
		RunE: func(c *cobra.Command, args []string) error { return p.run(c, args[0], args[1:]) },
	}
	p.flag(c)
	p.waitForBrokers(c, false)
	p.encoder.flags(c, &p.clusterAddress)
	f := c.Flags()
	f.StringVarP(&p.separator, "key-separator", "k", "", `the separator between key and value, such as : or \t; a line without it has no key`)
	f.String("record-key", "", "the key of every record")
	f.BoolVar(&p.base64, "base64", false, "keys, values and the values of headers are written in base64; a header without = is null")
	f.StringArrayVarP(&p.headers, "header", "H", nil, "a header of every record, `name=value`; may be repeated")
	f.StringVarP(&p.compression, "compression", "z", "none", "none, gzip, snappy, lz4 or zstd")
	f.StringVar(&p.acks, "acks", "all", "required acknowledgements: all, 1 (leader only) or 0 (none)")
	f.StringVar(&p.null, "null", "", "this value is written as null (a tombstone), like NULL")
	f.Int32Var(&p.partition, "partition", -1, "the partition; -1 chooses by key, or evenly")
	f.BoolVar(&p.whole, "whole", false, "each file is one record, rather than each line")
	f.BoolVar(&p.json, "json", false, "read records as 'troupe consume --json' or 'kcat -J' print them")
	f.BoolVar(&p.importer.KeepPartitions, "keep-partitions", false, "with --json, write each record to the partition that it names")
	f.BoolVar(&p.importer.AnyOrder, "any-order", false, "with --json, keep the file's order even if it may put a key's older record last")
	f.BoolVar(&p.importer.OrderByTime, "order-by-time", false, "with --json, sort each partition by offset, and merge them by timestamp")
	f.BoolVar(&p.raw, "raw", false, "with --json, accept undecoded schema IDs from another or an unknown cluster")
	f.StringVar(&p.importer.Partitioner, "partitioner", "", "place keys with "+partitioner.Names)
	f.IntVar(&p.skip, "skip", 0, "leave out the first `N` records, to continue after an error")
	f.BoolVar(&p.dryRun, "dry-run", false, "check the input, and write nothing")
	return c
}

func (p *produceFlags) run(c *cobra.Command, name string, files []string) error {
	topic, number, err := splitPartition(name)
	if err != nil {
		return err
	}
	if number >= 0 {
		if c.Flags().Changed("partition") && p.partition != number {
			return usagef("%s and --partition %d are two different partitions: choose one", name, p.partition)
		}
		p.partition = number
	}
	if key := c.Flags().Lookup("record-key"); key.Changed {
		if p.separator != "" {
			return usagef("--record-key and --key-separator both choose the key: choose one")
		}
		p.key = []byte(key.Value.String())
	}
	if c.Flags().Changed("key-separator") && p.separator == "" && p.key == nil && !p.json {
		printEscaped(c.ErrOrStderr(), "troupe: warning: --key-separator is empty, so the records have no keys\n")
	}
	p.separator = recordfile.Unescape(p.separator)
	if strings.Contains(p.separator, "\n") {
		return usagef("--key-separator must be within a line")
	}
	for _, path := range files {
		if _, err := os.Stat(path); err != nil {
			return withAdvice(err, "Records come from files or from the standard input: echo TEXT | troupe produce "+topic)
		}
	}
	if err := p.checkJSONFlags(c); err != nil {
		return err
	}
	options, err := p.options(topic)
	if err != nil {
		return err
	}
	template, err := p.template()
	if err != nil {
		return err
	}
	hasKeys := p.json || p.key != nil || (p.separator != "" && !p.whole)
	if err := p.encoder.prepare(c, topic, hasKeys, p.json); err != nil {
		return err
	}
	p.wait.out = c.ErrOrStderr()
	s := &recordSender{produce: p, topic: topic, template: template}
	err = p.wait.during(c.Context(), func(ctx context.Context) error { return s.run(ctx, options, c.InOrStdin(), files) })
	if s.keyless > 0 {
		printEscaped(p.wait.out, "troupe: warning: %d of %d lines lack the --key-separator %s, so their records have no key\n",
			s.keyless, s.sent, p.separator)
	}
	err = s.result(err)
	if err == nil && p.dryRun {
		count := text.Plural(max(s.sent-p.skip, 0), "record")
		printEscaped(c.OutOrStdout(), "%s would be written to %s\n", count, topic)
	}
	return err
}

var codecs = map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}

func (p *produceFlags) options(topic string) ([]kgo.Opt, error) {
	codec, ok := codecs[p.compression]
	if !ok {
		return nil, usagef("--compression %s: write none, gzip, snappy, lz4 or zstd", p.compression)
	}
	options := []kgo.Opt{kgo.DefaultProduceTopic(topic), kgo.AllowAutoTopicCreation(), kgo.ProducerBatchCompression(codec),
		kgo.BrokerMaxWriteBytes(100 << 20), kgo.UnknownTopicRetries(20)}
	switch p.acks {
	case "all":
	case "1":
		options = append(options, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	case "0":
		options = append(options, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	default:
		return nil, usagef("--acks %s: write all, 1 or 0", p.acks)
	}
	if p.partition >= 0 {
		options = append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	} else if p.json || p.importer.Partitioner != "" {
		options = append(options, kgo.RecordPartitioner(partitioner.Named(&p.importer.Partitioner)))
	}
	return options, nil
}

// newTopicBatchBytes is the default of max.message.bytes.
const newTopicBatchBytes = 1048588

// newTopicRetentionMillis is the default of retention.ms.
const newTopicRetentionMillis = 604800000

// topicLimits are a topic's requirements for batches and records.
type topicLimits struct {
	batchBytes   int32 // max.message.bytes
	segmentBytes int64 // segment.bytes
	keyRequired  bool  // cleanup.policy=compact: each record needs a key

	retentionMillis int64 // retention.ms
	keepsOld        bool  // cleanup.policy lacks delete

	settings map[string]string
}

// storedBytes returns the size of the largest batch that the topic takes, after compression.
func (l topicLimits) storedBytes() int64 { return min(int64(l.batchBytes), l.segmentBytes) }

// topicLimits asks for the limits of the topic. It returns those of a new topic if the topic does
// not exist, or if the user may only write to it.
func (p *produceFlags) topicLimits(ctx context.Context, topic string) (l topicLimits, err error) {
	l.batchBytes = newTopicBatchBytes
	l.segmentBytes = math.MaxInt64
	l.retentionMillis = newTopicRetentionMillis
	err = p.withAdmin(ctx, func(a *kadm.Client) error {
		described, err := describeConfigs(ctx, a, topic)
		if err != nil {
			return err
		}
		config, _ := described.On(topic, nil)
		if errors.Is(config.Err, kerr.UnknownTopicOrPartition) {
			return refuseMisspeltTopic(ctx, a, topic)
		}
		l.settings = map[string]string{}
		for _, c := range config.Configs {
			l.settings[c.Key] = c.MaybeValue()
			switch c.Key {
			case "max.message.bytes":
				if n, err := strconv.ParseInt(c.MaybeValue(), 10, 32); err == nil {
					l.batchBytes = int32(n)
				}
			case "segment.bytes":
				if n, err := strconv.ParseInt(c.MaybeValue(), 10, 64); err == nil {
					l.segmentBytes = n
				}
			case "cleanup.policy":
				l.keyRequired = strings.Contains(c.MaybeValue(), "compact")
				l.keepsOld = !strings.Contains(c.MaybeValue(), "delete")
			case "retention.ms":
				if n, err := strconv.ParseInt(c.MaybeValue(), 10, 64); err == nil {
					l.retentionMillis = n
				}
			}
		}
		return nil
	})
	return l, err
}

// template returns what all records have in common.
func (p *produceFlags) template() (kgo.Record, error) {
	r := kgo.Record{Partition: p.partition, Key: p.key}
	for _, h := range p.headers {
		name, value, ok := strings.Cut(h, "=")
		header := kgo.RecordHeader{Key: name}
		if ok {
			header.Value = []byte(value)
		} else if !p.base64 {
			return r, usagef("--header %s: write name=value", h)
		}
		if err := p.decodeBase64(&header.Value); err != nil {
			return r, usagef("--header %s: %v", h, err)
		}
		r.Headers = append(r.Headers, header)
	}
	return r, nil
}

// decodeBase64 replaces texts with their bytes if --base64 is set. Null stays null.
func (p *produceFlags) decodeBase64(texts ...*[]byte) (err error) {
	for _, t := range texts {
		if !p.base64 || *t == nil {
			continue
		}
		*t, err = base64.StdEncoding.Strict().AppendDecode([]byte{}, bytes.TrimSpace(*t))
		if err != nil {
			return fmt.Errorf("it is not base64: %w", err)
		}
	}
	return nil
}
