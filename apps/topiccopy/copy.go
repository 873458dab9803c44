// Package topiccopy copies a topic's records to another topic, on any Kafka cluster.
//
// Each transaction on the target's cluster has some records and the checkpoint after them. A run
// first fences earlier runs, and then reads the last checkpoint. Checkpoints are in a compacted
// topic, because a group's offsets expire and can only name topics of their own cluster.
package topiccopy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// Side is the source or the target of a copy.
type Side struct {
	Topic string
	// Dial returns a new client of the topic's cluster.
	Dial func(context.Context, ...kgo.Opt) (*kgo.Client, error)
	// Registry is called only when a record with a schema ID goes to another cluster.
	Registry func() (*rest.Client, error)
}

// Position is an end of the range. Its text identifies it in later runs, in which "1h" would be
// another time.
type Position struct {
	Text string
	Spec offsets.Spec
}

// Options describe a copy. Most are the flags of "troupe topic copy", which errors refer to.
type Options struct {
	Source, Target Side
	OtherCluster   bool
	// SchemaContext is the prefix of subjects in both registries.
	SchemaContext string
	// Partition is the only partition to read, or -1.
	Partition int32
	From, To  Position
	// Name separates copies between the same two topics.
	Name            string
	CheckpointTopic string

	// Partitions, Replicas and Settings are for a new target. Zero values follow the source.
	Partitions int32
	Replicas   int16
	Settings   map[string]*string

	Partitioner  string
	OrderByTime  bool
	Append       bool
	SkipDeleted  bool
	Raw          bool
	OriginHeader bool
	// Rate limits the bytes per second, unless it is 0.
	Rate int64
	// Timeout limits each wait for a cluster, unless it is 0.
	Timeout time.Duration

	// Progress receives the offsets that this run has committed, and their total.
	Progress func(done, total int64)
	Warn     func(text string)
}

func (o *Options) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	if o.Timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, o.Timeout, fmt.Errorf("no progress for %v (--timeout)", o.Timeout))
}

func (o *Options) warnf(format string, values ...any) { o.Warn(fmt.Sprintf(format, values...)) }

// Result counts what is committed.
type Result struct {
	// Records counts this run, and Total all runs.
	Records int64 `json:"records"`
	Total   int64 `json:"total_records"`
	// Skipped counts the offsets that the source deleted before any run read them.
	Skipped int64 `json:"skipped_offsets"`
	// Partitioner is empty unless keys were hashed.
	Partitioner string `json:"partitioner,omitempty"`
}

// Run copies the records that earlier runs have not copied. When ctx ends, it commits and stops.
func Run(ctx context.Context, o Options) (Result, error) {
	warn, warned := o.Warn, map[string]bool{}
	o.Warn = func(text string) {
		if !warned[text] {
			warned[text] = true
			warn(text)
		}
	}
	first, err := run(ctx, o, false)
	if !errors.Is(err, errLargeRecord) {
		return first, err
	}
	// A slower writer continues. Its new producer fences any other run, which may have got further, so
	// it must begin at the stored checkpoint too.
	result, err := run(ctx, o, true)
	result.Records += first.Records
	return result, err
}

func run(ctx context.Context, o Options, cutsBatches bool) (Result, error) {
	source, err := openTopic(ctx, o.Source, fault.Explain)
	if err != nil {
		return Result{}, fmt.Errorf("the source: %w", err)
	}
	defer source.kafka.Close()
	target, err := openTopic(ctx, o.Target, fault.ExplainWrite)
	if err != nil {
		return Result{}, fmt.Errorf("the target: %w", err)
	}
	defer target.kafka.Close()
	if err := checkTopics(&o, source, target); err != nil {
		return Result{}, err
	}
	preparing, cancel := o.bound(ctx)
	defer cancel()
	sample, err := readSample(preparing, &o, source)
	if err == nil {
		err = prepareTarget(preparing, &o, source, target)
	}
	if err != nil {
		return Result{}, err
	}
	w := newWriter(preparing, &o, source, target, sample, cutsBatches)
	defer w.producer.Disconnect()
	if err := w.producer.Connect(preparing); err != nil {
		return Result{}, err
	}
	p, err := makePlan(preparing, &o, source, target, sample)
	if err != nil {
		return Result{}, err
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	return w.copyAll(ctx, p, startReader(reading, &o, source, p))
}

func checkTopics(o *Options, source, target *topic) error {
	switch {
	case source.partitions == 0:
		return fmt.Errorf("the topic %s does not exist", source.name)
	case o.Partition >= source.partitions:
		return fmt.Errorf("%s has no partition %d: it has %d", source.name, o.Partition, source.partitions)
	case source.name == target.name && source.identity == target.identity:
		return errors.New("source and target are the same topic: choose another name, or --target-cluster")
	case target.name == o.CheckpointTopic:
		return fmt.Errorf("%s is for checkpoints: choose another target", target.name)
	case o.Partitions > 0 && target.partitions > 0 && o.Partitions != target.partitions:
		return fmt.Errorf("%s exists, and its number of partitions is %d, not %d",
			target.name, target.partitions, o.Partitions)
	}
	return nil
}
