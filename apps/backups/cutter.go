package backups

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/cut"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// cutterPause is the longest pause of commits for one cut of a Cutter.
const cutterPause = time.Second

// Cutter takes one cut of a cluster after another, for the mirrors of other clusters. It holds no
// log, so compaction and retention go on.
type Cutter struct {
	client *kgo.Client
	tables map[message.PartitionID]*table
	// states are those of the last cut.
	states   map[message.PartitionID]partitionStates
	failures pauseFailures
}

// NewCutter returns a Cutter for a client that may make backups.
func NewCutter(client *kgo.Client) *Cutter {
	return &Cutter{client: client, tables: map[message.PartitionID]*table{}}
}

// Take tries once to take a cut.
func (c *Cutter) Take(ctx context.Context) (*mirroring.Cut, error) {
	began := time.Now()
	s, err := c.takeSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	var progress []*source
	for _, one := range s.sources {
		if cut.StageOf(one.topic.Name) != cut.Progress {
			continue
		}
		progress = append(progress, one)
		if c.tables[one.id] == nil {
			c.tables[one.id] = &table{}
		}
	}
	gaps := make([]int64, len(progress))
	err = inParallel(ctx, len(progress), 8, func(ctx context.Context, _, i int) (err error) {
		gaps[i], err = c.tables[progress[i].id].readTo(ctx, progress[i])
		return err
	})
	for i, gap := range gaps {
		// A record above the cut may have replaced the missing one. The next cut reads that too.
		if err == nil && gap != noGap {
			err = transientf("%s was compacted while it was read", progress[i])
		}
	}
	if err != nil {
		return nil, err
	}
	result, err := c.describe(s.snapshot, s.earlier, began)
	if err != nil {
		return nil, err
	}
	for i := range result.Topics {
		result.Topics[i].IsUnpaused = s.isUnpaused
	}
	for _, t := range s.leaderless {
		result.Topics = append(result.Topics, mirroring.CutTopic{Name: t.Name, ID: t.PublicID(), LacksLeader: true})
	}
	return result, nil
}

func (c *Cutter) describe(s *snapshot, earlier map[string]cut.Bounds, began time.Time) (*mirroring.Cut, error) {
	partitions := map[topicPartition]*backup.Partition{}
	for _, one := range s.sources {
		partitions[topicPartition{one.topic.Name, one.id.Index}] = &backup.Partition{Tier: logview.Tier{Start: one.bounds.Start, End: one.bounds.End}}
	}
	stored, err := readProgress(s, c.tables, func(topic string, index int32) *backup.Partition { return partitions[topicPartition{topic, index}] })
	if err != nil {
		return nil, fmt.Errorf("the offsets cannot be read: %w", err)
	}
	result := &mirroring.Cut{Time: began, Groups: sortedGroups(stored.groups), GroupSettings: groupSettingsOf(s.metadata)}
	states := map[message.PartitionID]partitionStates{}
	for _, one := range s.sources {
		if cut.StageOf(one.topic.Name) == cut.Progress {
			continue
		}
		if one.id.Index == 0 {
			result.Topics = append(result.Topics,
				mirroring.CutTopic{Name: one.topic.Name, ID: one.topic.PublicID(), IsCopy: one.topic.Mirrored})
		}
		p := mirroring.CutPartition{Start: startOf(one, earlier[one.id.String()].Start), Stable: one.bounds.Stable, End: one.bounds.End}
		if len(stored.streams[one.id])+len(stored.shares[one.id]) > 0 {
			states[one.id] = c.states[one.id].next(one, stored, began)
			p.States = states[one.id].all
		}
		t := &result.Topics[len(result.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	c.states = states
	return result, nil
}
