package task

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// beginAtEnds gives a new sink with auto.offset.reset=latest its offsets. Task 0 does so for all
// tasks, while the others wait. Partitions that appear later begin at their start, or their first
// records would be lost.
func (u *run) beginAtEnds(ctx context.Context) error {
	if !plan.IsSink(u.plan.Connector) || u.hasOpened || u.plan.Config.Text("consumer.override.auto.offset.reset") != "latest" {
		return nil
	}
	offsets, err := u.env.Offsets.Sink(ctx, u.id.Connector, u.plan.Group)
	if err != nil || slices.ContainsFunc(offsets.Partitions(), func(p connect.Partition) bool { return u.plan.Reads(p.Topic) }) {
		return err
	}
	topics, err := loadLayout(ctx, u.env.Cluster, u.plan)
	if err != nil || len(topics) == 0 {
		return err
	}
	bounds, err := topics.loadBounds(ctx, u.env.Cluster, u.env.Cluster.Admin.ListEndOffsets)
	if err != nil {
		return err
	}
	ends := state.GroupOffsets{Group: u.plan.Group, Offsets: map[connect.Partition]state.Progress{}}
	var records []*kgo.Record
	for _, p := range topics.partitions() {
		_, end, err := bounds.of(p)
		if err != nil {
			return err
		}
		progress := state.NewProgress(topics[p.Topic].ID, end)
		ends.Offsets[p] = progress
		records = append(records, u.env.Offsets.ProgressRecord(u.id.Connector, p, &progress))
	}
	if err := u.producer.Write(ctx, ends, records...); err != nil {
		return err
	}
	return u.env.Offsets.Sync(ctx)
}
