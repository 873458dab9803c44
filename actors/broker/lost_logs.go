package broker

import (
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

const (
	// findLostLogsTimeout bounds how long the disk may take to read its journal and check the logs.
	findLostLogsTimeout    = 5 * time.Minute
	findLostLogsRetryDelay = time.Second
)

// lostLogs finds the logs that lack committed records which this node once had on its disk. The
// node registers only afterwards, and names them, so that none of them leads in between.
type lostLogs struct {
	// durable is what the logs once had.
	durable []message.DurableLog
	// request is the FindLostLogs in flight; 0 if there is none.
	request stage.RequestID
	// checked is set once found is known.
	checked bool
	// found are kept until the partitions have started.
	found []message.LostLog
}

// retryFindLostLogs is a message to self: the shortage may be over.
type retryFindLostLogs struct{}

// find asks the disk, unless there is nothing to check.
func (l *lostLogs) find(c stage.Context) {
	l.checked = len(l.durable) == 0
	if !l.checked {
		l.request = c.Ask(message.DiskAt(c.Self().Node), &message.FindLostLogs{Logs: l.durable}, findLostLogsTimeout)
	}
}

// answered takes the disk's answer, or asks again after an error.
func (l *lostLogs) answered(c stage.Context, m *message.LostLogsFound) {
	if m.Err != nil {
		c.Log().Warn("logs not checked: this node does not register until that works", "err", m.Err)
		l.request = 0
		c.After(findLostLogsRetryDelay, &retryFindLostLogs{})
		return
	}
	*l = lostLogs{checked: true, found: m.Logs}
}

func (l *lostLogs) partitions() (ids []message.PartitionID) {
	for _, lost := range l.found {
		ids = append(ids, lost.Partition)
	}
	return ids
}

// report logs each loss once. Replicas that were deleted or moved just before a crash are none.
func (l *lostLogs) report(c stage.Context, img *image.Image) {
	for _, lost := range l.found {
		t, p := img.Partition(lost.Partition)
		if p == nil || !p.IsReplica(c.Self().Node) {
			continue
		}
		where := []any{"topic", t.Name, "partition", lost.Partition.Index, "directory", lost.Partition.Dir(), "end", lost.End, "had", lost.Durable}
		if lost.SetAside != "" {
			where = append(where, "set_aside", lost.SetAside)
		}
		c.Log().Error("log has lost committed records: its files were removed, are not mounted or are an older copy; "+
			"this replica leads nothing until it has caught up", where...)
	}
	l.found = nil
}
