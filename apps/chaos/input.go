package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/recordfile"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
	"github.com/troupe-broker/troupe/internal/history"
)

// The limits of all input together. Three nodes hold it in memory.
const (
	inputRecordsMax = 1_000_000
	inputBytesMax   = 100 << 20
)

// input is the records that every run gets.
type input struct {
	topics []string
	// partitions is the size of every topic. Joins need them to be equal.
	partitions int32
	// records has the partitions that are not empty, each in order.
	records map[partition][]*kgo.Record
	count   int
	bytes   int
}

// readInput reads the files of --input. parser returns the parser for a topic.
func readInput(ctx context.Context, o *options, parser func(topic string) *recordfile.Parser) (*input, error) {
	in := &input{records: map[partition][]*kgo.Record{}}
	var all []*kgo.Record
	for _, flag := range o.inputs {
		topic, file, _ := strings.Cut(flag, "=")
		records, err := in.readFile(ctx, file, parser(topic))
		if err != nil {
			return nil, fmt.Errorf("--input %s: %w", flag, err)
		}
		in.topics = append(in.topics, topic)
		all = append(all, records...)
	}
	if err := in.place(all, int32(o.partitions)); err != nil {
		return nil, err
	}
	return in, in.check(o.faults)
}

func (in *input) readFile(ctx context.Context, path string, parser *recordfile.Parser) ([]*kgo.Record, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var records []*kgo.Record
	// A record without a timestamp must have the same one in every run.
	now := time.Now()
	for scanner := recordfile.NewScanner(file); ctx.Err() == nil; {
		object, line, err := scanner.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		var r *kgo.Record
		if err == nil {
			r, err = parser.Parse(ctx, object)
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
		in.count++
		in.bytes += len(object)
		if in.count > inputRecordsMax || in.bytes > inputBytesMax {
			return nil, errors.New("the input has more than a million records or 100 MiB: a thousand records are enough")
		}
		r.Topic = parser.Topic
		r.Timestamp = cmp.Or(r.Timestamp, now)
		records = append(records, r)
	}
	if len(records) == 0 {
		return nil, errors.New("the file has no records")
	}
	return records, ctx.Err()
}

// place gives each record its partition: the one in the file, unless a number of them is chosen or
// a record names none.
func (in *input) place(all []*kgo.Record, chosen int32) error {
	keeps := chosen == 0 && !slices.ContainsFunc(all, func(r *kgo.Record) bool { return r.Partition < 0 })
	in.partitions = cmp.Or(chosen, usualPartitions)
	if keeps {
		last := slices.MaxFunc(all, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })
		if last.Partition >= partitionsMax {
			return fmt.Errorf("the input has more than %d partitions: choose fewer with --partitions", partitionsMax)
		}
		in.partitions = last.Partition + 1
	}
	for i, r := range all {
		switch {
		case keeps:
		case r.Key == nil:
			r.Partition = int32(i) % in.partitions
		default:
			r.Partition = partitioner.Murmur2(r.Key, in.partitions)
		}
		p := partition{r.Topic, r.Partition}
		r.Offset = int64(len(in.records[p]))
		in.records[p] = append(in.records[p], r)
	}
	return nil
}

// filled returns the partitions that have records, the longest first.
func (in *input) filled() []partition {
	return slices.SortedFunc(maps.Keys(in.records), func(a, b partition) int {
		return cmp.Or(len(in.records[b])-len(in.records[a]), cmp.Compare(a.topic, b.topic), int(a.number-b.number))
	})
}

// check returns an error if a fault names a record that the input lacks.
func (in *input) check(faults []fault) error {
	for _, f := range faults {
		for _, p := range f.at {
			if count := len(in.records[p.partition]); f.kind.firesAt() != producing && p.offset >= int64(count) {
				return fmt.Errorf("--fault %s: the input has %d records in %s", f, count, p.partition)
			}
		}
	}
	return nil
}

// source returns the only record that has one of a result's first words in its key or value, and
// that word. The record is nil if there is none.
func (in *input) source(result string) (*kgo.Record, string) {
	const wordsMax = 8
	words := strings.FieldsFunc(history.Clip(result, history.TextMax), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '-' && r != '_'
	})
	for _, word := range words[:min(len(words), wordsMax)] {
		var found []*kgo.Record
		for _, records := range in.records {
			for _, r := range records {
				if len(found) < 2 && (string(r.Key) == word || history.ContainsWord(r.Value, word)) {
					found = append(found, r)
				}
			}
		}
		if len(found) == 1 {
			return found[0], word
		}
	}
	return nil, ""
}
