package tier

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// Any replica that has the records of a lost object uploads it again, under the same name. The
// metadata does not change, and no message has an answer: the reader asks while the damage lasts.
//
//	reader ─RepairFetch─▶ each replica ─Upload below the tier's end─▶ its uploader ─PUT─▶ store

// askReplicas has the object with an offset uploaded again.
func (r *Reader) askReplicas(c stage.Context, id message.PartitionID, offset int64) {
	_, p := r.image.Partition(id)
	if p == nil {
		return
	}
	for _, node := range p.Replicas {
		repair := &message.RepairFetch{LeaderEpoch: p.LeaderEpoch, From: offset, Next: offset + 1}
		c.Send(message.PartitionAt(node, id), repair)
	}
}

func isReupload(m *message.Upload) bool { return m.From < m.View.Bounds().Tier.OrZero().End }

// queueUpload puts lost objects first, because readers and local retention wait for them.
func (u *Uploader) queueUpload(from stage.Caller, m *message.Upload) {
	job := uploaderJob{from, m}
	if !isReupload(m) {
		u.uploads = append(u.uploads, job)
		return
	}
	if at := (probeOffset{m.Partition, m.From}); !u.reuploads[at] {
		u.reuploads[at] = true
		u.uploads = slices.Insert(u.uploads, 0, job)
	}
}

// reuploadDone logs the result.
func (u *Uploader) reuploadDone(c stage.Context, m *message.Upload, result *message.TierPrepared) {
	delete(u.reuploads, probeOffset{m.Partition, m.From})
	switch {
	case result.Err != nil:
		c.Log().Warn("lost object not uploaded again", "partition", m.Partition, "offset", m.From, "err", result.Err)
	case result.Bytes > 0:
		c.Log().Warn("lost object uploaded again from this replica", "partition", m.Partition, "offset", m.From)
	}
}

// uploadAgain writes the object with the offset m.From if it is lost and the log has all its
// records. It returns the size of the uploaded batches.
func (d *uploaderJobDone) uploadAgain(store logview.Store, m message.Upload, now time.Time) (int64, error) {
	b, bounds := d.builder, m.View.Bounds()
	lost, err := remote.FindLost(store, bounds.Tier, d.historyEpoch, m.From, now)
	if lost == nil || lost.From < bounds.LogStart || lost.Next > m.Limit {
		return 0, err
	}
	if lost.IsPage() && lost.Bytes > int64(m.MaxBytes) {
		return 0, fmt.Errorf("the lost objects have %d bytes, and the memory allows %d", lost.Bytes, m.MaxBytes)
	}
	m.From = lost.From
	m.Limit = lost.Next
	m.MaxBytes = int(lost.Bytes)
	if err := readBatches(b, &m); err != nil || b.Len() == 0 {
		return 0, err
	}
	aborted, err := m.View.AbortedTxns(m.From, m.Limit)
	if err != nil {
		return 0, err
	}
	object, err := b.Rebuild(lost, aborted)
	if err != nil {
		return 0, err
	}
	return lost.Bytes, store.Put(lost.Section.Object, object)
}
