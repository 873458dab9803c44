package worker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/apps/connect/worker/task"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Offsets returns the committed offsets of a connector. A sink's offsets have the partition
// {"kafka_topic", "kafka_partition"} and the position {"kafka_offset"}.
func (w *Worker) Offsets(ctx context.Context, name string) ([]connect.Offset, error) {
	c, exists, err := w.newest(ctx, name)
	if err == nil && !exists {
		err = notFound(name)
	}
	if err == nil {
		err = w.env.Offsets.Sync(ctx)
	}
	if err != nil {
		return nil, err
	}
	if typeOf(w.env.Catalog, c) == "sink" {
		return w.sinkOffsets(ctx, name, state.SinkGroup(c.Settings))
	}
	return w.env.Offsets.Source(ctx, name)
}

func (w *Worker) sinkOffsets(ctx context.Context, name, group string) ([]connect.Offset, error) {
	offsets, err := w.env.Offsets.Sink(ctx, name, group)
	if err != nil {
		return nil, err
	}
	partitions := offsets.Partitions()
	slices.SortFunc(partitions, state.ComparePartitions)
	all, topic := []connect.Offset{}, link.Topic{}
	for _, p := range partitions {
		if topic.Name != p.Topic {
			topic, err = w.env.Cluster.Inner.Describe(ctx, p.Topic)
			if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
				return nil, err
			}
		}
		verdict := offsets.Decide(p, state.Log{Topic: topic.ID})
		progress, found := verdict.Progress, verdict.HasOffset()
		if p.Number >= topic.Partitions { // it is deleted or hidden, and the sink reports that
			progress, found = offsets.Stored(p)
		}
		if found {
			all = append(all, connect.Offset{Partition: connect.Fields{"kafka_topic": p.Topic, "kafka_partition": int(p.Number)},
				Position: connect.Fields{"kafka_offset": progress.Next}})
		}
	}
	return all, nil
}

// editStopped is edit for a stopped connector, whose tasks it fences first.
func (w *Worker) editStopped(ctx context.Context, name string, change func(context.Context, *state.Connector) (state.Change, error)) error {
	return w.edit(ctx, name, func(ctx context.Context, c *state.Connector) (state.Change, error) {
		if c.Target != Stopped {
			return state.Change{}, fmt.Errorf("%w: connector %s must be in the STOPPED state before its offsets can be modified", ErrRefused, name)
		}
		if err := fenceTasks(ctx, w.env, name); err != nil {
			return state.Change{}, err
		}
		return change(ctx, c)
	})
}

// fenceTasks returns when no task of a connector can commit, and the worker has their offsets.
func fenceTasks(ctx context.Context, env *task.Environment, name string) error {
	// Only task 0 begins a generation, so it is fenced before the number of tasks is read.
	for index, count := 0, 1; index < count; index++ {
		if err := env.Cluster.Fence(ctx, env.Cluster.TransactionalID(state.TaskID{Connector: name, Task: index})); err != nil {
			return err
		}
		if index > 0 {
			continue
		}
		syncErr := env.Offsets.Sync(ctx)
		generation, err := env.Offsets.Generation(name)
		if err := cmp.Or(syncErr, err); err != nil {
			return err
		}
		count = generation.Tasks
	}
	return env.Offsets.Sync(ctx)
}

// ResetOffsets deletes all offsets of a stopped connector.
func (w *Worker) ResetOffsets(ctx context.Context, name string) error {
	return w.editStopped(ctx, name, func(ctx context.Context, c *state.Connector) (state.Change, error) {
		change, err := resetOffsets(ctx, w.env, name, c)
		if err != nil {
			return change, err
		}
		change.Row = c
		// Without a version the other tasks wait for task 0, which decides where a sink begins.
		generation, err := w.env.Offsets.Generation(name)
		if generation.Tasks > 1 {
			change.Records = append(change.Records, w.env.Offsets.GenerationRecord(name, state.Generation{Tasks: generation.Tasks}))
		}
		return change, err
	})
}

// resetOffsets deletes the group of a sink, and returns the change that deletes the rest. Until
// that is committed, the connector has its offsets.
func resetOffsets(ctx context.Context, env *task.Environment, name string, c *state.Connector) (state.Change, error) {
	kept, err := env.MigrationRecords(ctx, c.Settings)
	if err != nil {
		return state.Change{}, err
	}
	change := state.Change{Records: append(kept, env.Offsets.Tombstones(name)...)}
	group := state.SinkGroup(c.Settings)
	if typeOf(env.Catalog, *c) == "source" {
		return change, nil
	}
	_, err = env.Cluster.Admin.DeleteGroup(ctx, group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return state.Change{}, fault.Explain("group "+group, err)
	}
	return change, nil
}

// AlterOffsets sets offsets of a stopped connector, and deletes the offsets without a position.
func (w *Worker) AlterOffsets(ctx context.Context, name string, offsets []connect.Offset) error {
	if len(offsets) == 0 {
		return fmt.Errorf("%w: it has no offsets", ErrRefused)
	}
	return w.editStopped(ctx, name, func(ctx context.Context, c *state.Connector) (change state.Change, err error) {
		kept, err := w.env.MigrationRecords(ctx, c.Settings)
		if err != nil {
			return change, err
		}
		connector, err := w.env.Catalog.Connector(c.Settings["connector.class"])
		switch {
		case err != nil:
		case plan.IsSink(connector):
			change, err = w.alterSink(ctx, name, state.SinkGroup(c.Settings), offsets)
		default:
			change, err = w.alterSource(connector, name, offsets)
		}
		change.Row = c
		change.Records = append(kept, change.Records...)
		return change, err
	})
}

func (w *Worker) alterSource(connector *connect.Connector, name string, offsets []connect.Offset) (change state.Change, err error) {
	writer := w.env.Offsets.SourceWriter(name)
	change.Records = w.env.Offsets.ReceiptTombstones(name) // an operator's offsets need no proof
	for _, offset := range offsets {
		change.Records, err = writer.Append(change.Records, offset)
		if err == nil && offset.Position != nil && connector.CheckOffset != nil {
			err = task.Guard(func() error { return connector.CheckOffset(offset) })
		}
		if err != nil {
			return change, fmt.Errorf("%w: %w", ErrRefused, err)
		}
	}
	return change, nil
}

func (w *Worker) alterSink(ctx context.Context, name, group string, offsets []connect.Offset) (change state.Change, err error) {
	change.Offsets = state.GroupOffsets{Group: group, Offsets: map[connect.Partition]state.Progress{}}
	var deleted kadm.TopicsSet
	var topic link.Topic
	for _, offset := range offsets {
		p, next, err := parseSinkOffset(offset)
		if err == nil && offset.Position != nil && topic.Name != p.Topic {
			topic, err = w.env.Cluster.Inner.Describe(ctx, p.Topic)
		}
		switch {
		case err != nil:
			return change, err
		case offset.Position == nil:
			deleted.Add(p.Topic, p.Number)
			change.Records = append(change.Records, w.env.Offsets.ProgressRecord(name, p, nil))
		case p.Number >= topic.Partitions:
			return change, fmt.Errorf("%w: there is no partition %s", ErrRefused, p)
		default:
			progress := state.NewProgress(topic.ID, next)
			change.Offsets.Offsets[p] = progress
			change.Records = append(change.Records, w.env.Offsets.ProgressRecord(name, p, &progress))
		}
	}
	return change, w.deleteGroupOffsets(ctx, change.Offsets.Group, deleted)
}

func (w *Worker) deleteGroupOffsets(ctx context.Context, group string, partitions kadm.TopicsSet) error {
	if len(partitions) == 0 {
		return nil
	}
	results, err := w.env.Cluster.Admin.DeleteOffsets(ctx, group, partitions)
	results.EachError(func(_ string, _ int32, one error) {
		// A hidden topic keeps its offset in the group, at which the sink continues if it returns.
		if !errors.Is(one, kerr.UnknownTopicOrPartition) && !errors.Is(one, kerr.TopicAuthorizationFailed) {
			err = cmp.Or(err, one)
		}
	})
	if errors.Is(err, kerr.GroupIDNotFound) {
		return nil
	}
	return fault.Explain("group "+group, err)
}

// parseSinkOffset accepts numbers also as texts, as Kafka Connect does.
func parseSinkOffset(o connect.Offset) (p connect.Partition, next int64, err error) {
	number := func(f connect.Fields, name string, bits int) int64 {
		n, parseErr := strconv.ParseInt(fmt.Sprint(f[name]), 10, bits)
		if parseErr != nil || n < 0 {
			shown, _ := json.Marshal(f[name])
			err = fmt.Errorf("%w: %s must be a whole number from 0 on, not %.60s", ErrRefused, name, shown)
		}
		return n
	}
	p = connect.Partition{Topic: o.Partition.Text("kafka_topic"), Number: int32(number(o.Partition, "kafka_partition", 32))}
	if o.Position != nil {
		next = number(o.Position, "kafka_offset", 64)
	}
	if p.Topic == "" {
		err = fmt.Errorf("%w: the partition of a sink's offset needs kafka_topic and kafka_partition", ErrRefused)
	}
	return p, next, err
}
