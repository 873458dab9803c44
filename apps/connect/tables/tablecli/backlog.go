package tablecli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// backlogBytesMax bounds the records in a folder on a large disk.
	backlogBytesMax = 4 << 30
	// fillRateMax is more than the bytes that a source writes in a second. It spaces the measurements.
	fillRateMax = 200 << 20
	// pausedInterval is the time between two measurements while the source is paused.
	pausedInterval = 500 * time.Millisecond
	// fullPatience outlasts the time for which deleted segments keep their space.
	fullPatience = 30 * time.Second
)

// usage is a measurement of a folder, in bytes.
type usage struct {
	// records is the size of the tables' topics.
	records int64
	// free is what the broker still takes of records.
	free int64
}

// headroom returns the bytes that a source may add. The records get half of the room that they
// share with the free space. The other half is for the batches under way, and for other programs.
func (u usage) headroom() int64 { return min(backlogBytesMax-u.records, (u.free-u.records)/2) }

func measureUsage(ctx context.Context, cluster *state.Cluster, name syncName) (u usage, err error) {
	brokers, err := cluster.Admin.DescribeAllLogDirs(ctx, nil)
	for _, dirs := range brokers {
		for _, dir := range dirs {
			err = cmp.Or(err, dir.Err)
			u.free = freeForRecords(dir.TotalBytes, dir.UsableBytes)
			for topic, partitions := range dir.Topics {
				if strings.HasPrefix(topic, name.prefix()+".") {
					u.records += partitions[0].Size
				}
			}
		}
	}
	return u, err
}

// freeForRecords leaves out the default of disk.reserve.bytes, and the eighth above it from which a
// broker takes records again.
func freeForRecords(total, usable int64) int64 {
	if total <= 0 { // the file system does not report its size
		return 2 * backlogBytesMax
	}
	return max(usable-min(total/16, 2<<30)*9/8, 0)
}

// backlog pauses a source while its folder holds too many records. The pause is backpressure, not a
// restart: a table without a key can only be read in one piece, and may be larger than the bound.
type backlog struct {
	folder   folder
	measure  func(context.Context) (usage, error)
	isPaused atomic.Bool
	// dueAt is the earliest time at which the headroom can be used up. It belongs to the source.
	dueAt time.Time
}

// limitSources returns connectors whose sources obey the backlog.
func (b *backlog) limitSources(all []*connect.Connector) (limited []*connect.Connector) {
	for _, original := range all {
		c := *original
		if original.OpenSource != nil {
			c.OpenSource = func(ctx context.Context, t *connect.SourceTask) (connect.Source, error) {
				source, err := original.OpenSource(ctx, t)
				return limitedSource{source, b, t.Report}, err
			}
		}
		limited = append(limited, &c)
	}
	return limited
}

type limitedSource struct {
	connect.Source
	backlog *backlog
	report  func(name, value string)
}

func (s limitedSource) Poll(ctx context.Context) (connect.Batch, error) {
	batch, err := s.Source.Poll(ctx)
	if err == nil && len(batch.Records) > 0 {
		err = s.backlog.awaitRoom(ctx, s.report)
	}
	return batch, err
}

// awaitRoom fails if the disk is full of other files, since only an operator can change that.
func (b *backlog) awaitRoom(ctx context.Context, report func(name, value string)) error {
	if time.Now().Before(b.dueAt) {
		return nil
	}
	defer b.isPaused.Store(false)
	defer report(tablestatus.Backlog, "")
	for filledAt := time.Now(); ; {
		u, err := b.measure(ctx)
		switch {
		case err != nil:
			return fmt.Errorf("measuring %s: %w", b.folder, err)
		case u.headroom() > 0:
			b.dueAt = time.Now().Add(time.Second * time.Duration(u.headroom()>>10) / (fillRateMax >> 10))
			return nil
		case u.records > 0:
			filledAt = time.Now()
		case time.Since(filledAt) >= fullPatience:
			return fmt.Errorf("the disk of %s is full: free some space, or move the folder and name it with --dir", b.folder)
		}
		if !b.isPaused.Swap(true) { // the numbers stay, or each would be a new cause of every table
			report(tablestatus.Backlog, fmt.Sprintf("the source is paused, since %s holds %s for the target, "+
				"and its disk has %s left", b.folder, text.Bytes(u.records), text.Bytes(u.free)))
		}
		if !delay.For(ctx, pausedInterval) {
			return ctx.Err()
		}
	}
}
