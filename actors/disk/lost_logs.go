package disk

import (
	"cmp"
	"slices"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/journal"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logsync"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// lostLogsRequest is a FindLostLogs request without an answer.
type lostLogsRequest struct {
	to   stage.Caller
	logs []message.DurableLog
}

// logCheck compares one log with what it once had.
type logCheck struct {
	message.LostLog
	checkpoint journal.PartitionCheckpoint
	entries    []journal.EntryRef
	// detached is set if the files end below the recovery point, so that the entries do not continue
	// them.
	detached bool
}

// A check waits for a few small reads, so the logs are checked in up to checkPartsMax parts at a
// time. A part has at least checkPartLogs logs, unless it is the last.
const (
	checkPartsMax = 16
	checkPartLogs = 16
)

// logSearch collects the results of the parts.
type logSearch struct {
	to stage.Caller
	// running counts the parts without a result.
	running int
	// lost has the checks that found a loss.
	lost []logCheck
	err  error
}

// logsChecked is the result of one part.
type logsChecked struct {
	search *logSearch
	lost   []logCheck
	err    error
}

// findLostLogs checks the logs off the actor, as soon as the journal is open.
func (d *Disk) findLostLogs(c stage.Context) {
	r := d.lostLogsRequest
	if r == nil || d.journal == nil && d.openErr == nil {
		return
	}
	d.lostLogsRequest = nil
	var checks []logCheck
	for _, l := range r.logs {
		check := logCheck{LostLog: message.LostLog{DurableLog: l}}
		if p, known := d.partitions[l.Partition]; known {
			if p.recoverRequested || p.deleted { // the files are in use
				continue
			}
			check.checkpoint = p.checkpoint
			check.entries = p.toReplay
		}
		checks = append(checks, check)
	}
	if d.openErr != nil { // no log is opened
		checks = nil
	}
	files, search := c.FS(), &logSearch{to: r.to}
	size := max(checkPartLogs, len(checks)/checkPartsMax+1)
	for from := 0; from == 0 || from < len(checks); from += size {
		part := checks[from:min(from+size, len(checks))]
		search.running++
		c.Offload(loadCost, func() any {
			lost, err := checkLogs(files, part)
			return &logsChecked{search, lost, err}
		})
	}
}

// checkLogs returns the checks that find a loss. Only a shortage is an error: a log that cannot be
// read for another reason fails when its replica opens it.
func checkLogs(files vfs.FS, checks []logCheck) (lost []logCheck, err error) {
	for _, check := range checks {
		err := check.measure(files)
		if vfs.Shortage(err) {
			return nil, err
		}
		if err != nil || check.End >= check.Durable {
			continue
		}
		if err := check.setDetachedAside(files); err != nil {
			return nil, err
		}
		lost = append(lost, check)
	}
	return lost, nil
}

// measure finds where the log ends once the journal is replayed over its files.
func (k *logCheck) measure(files vfs.FS) error {
	point := k.checkpoint.RecoveryPoint
	o := log.Options{FS: files, Dir: k.Partition.Dir(), RecoveryPoint: point, LogStart: k.checkpoint.LogStart}
	end, found, err := log.StoredEnd(o, k.Durable)
	if !found {
		k.Durable = max(k.Durable, point)
	}
	k.End = end
	k.detached = end < min(point, k.Durable)
	if err != nil || k.detached || end >= k.Durable {
		return err
	}
	for _, e := range slices.Backward(k.entries) {
		if e.Kind != journal.Batch {
			continue
		}
		last, err := journal.LoadEntries([]journal.EntryRef{e})
		if err == nil {
			k.End = max(end, record.Batch(last[0].Batch).NextOffset())
		}
		return err
	}
	return nil
}

// setDetachedAside saves the batches of a detached journal, which may be the only copy.
func (k *logCheck) setDetachedAside(files vfs.FS) (err error) {
	if k.detached {
		k.SetAside, err = setEntriesAside(files, k.Partition, k.entries)
	}
	return err
}

// setEntriesAside saves the batches among a partition's entries, and returns the file's path if
// there are any. Their topic is named by its id.
func setEntriesAside(files vfs.FS, p message.PartitionID, refs []journal.EntryRef) (string, error) {
	entries, err := journal.LoadEntries(refs)
	entries = slices.DeleteFunc(entries, func(e logsync.JournalEntry) bool { return e.Batch == nil })
	if err != nil || len(entries) == 0 {
		return "", err
	}
	id, last := p.Topic.String(), entries[len(entries)-1]
	f := aside.File{Topic: id, TopicID: id, Partition: p.Index, First: entries[0].BaseOffset,
		Next: record.Batch(last.Batch).NextOffset(), LastEpoch: last.LeaderEpoch}
	return f.Path(), aside.Write(files, f, func(yield func([]byte, error) bool) {
		for _, e := range entries {
			if !yield(e.Batch, nil) {
				return
			}
		}
	})
}

// logsChecked answers after the last part. It truncates detached logs in the journal to where their
// files end. Their replicas would otherwise continue at the recovery point, and never copy the
// records below it.
func (d *Disk) logsChecked(c stage.Context, m *logsChecked) {
	s := m.search
	s.running--
	s.lost = append(s.lost, m.lost...)
	s.err = cmp.Or(s.err, m.err)
	if s.running > 0 {
		return
	}
	if s.err != nil { // the next request must find all of them again
		s.lost = nil
	}
	answer := &message.LostLogsFound{Err: s.err}
	for _, k := range s.lost {
		answer.Logs = append(answer.Logs, k.LostLog)
		if p := d.partitions[k.Partition]; k.detached && p != nil && !p.recoverRequested {
			p.checkpoint.RecoveryPoint = k.End
			p.durableEnd = k.End
			p.toReplay = nil
			d.commit(c, &message.Commit{Partition: k.Partition, BaseOffset: k.End, LogEnd: k.End, Truncate: true})
		}
	}
	c.Answer(s.to, answer)
}
