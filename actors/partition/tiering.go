package partition

import (
	"errors"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/log"
	"github.com/troupe-broker/troupe/persistence/logview"
)

const (
	// tierCheckInterval is how often a leader with new records checks whether they fill an object.
	tierCheckInterval = time.Second
	// tierBackoffMax bounds the pause after failures.
	tierBackoffMax = 30 * time.Second
	// prepareTierTimeout includes the wait for a turn at the uploader.
	prepareTierTimeout = time.Hour
	commitTierTimeout  = 10 * time.Second
)

// tiering is the state of a leader towards the object store, within one leader epoch. One change of
// the tier is under way at a time.
//
//	Upload or ExpireTier ─▶ uploader ─▶ TierPrepared ─▶ CommitTier ─▶ controller ─▶ Leadership
type tiering struct {
	// request has no answer yet.
	request pendingAsk
	// prepared is the next tier until the metadata has its version; nothing else begins meanwhile.
	// Its commit is repeated until committed is set, so that no object is uploaded twice.
	prepared  *logview.Tier
	committed bool
	// expiring: the last change is an ExpireTier.
	expiring bool
	// checking sends checkTier.
	checking stage.Once
	// backoff is the last pause after a failure, which ends at retryAt.
	backoff time.Duration
	retryAt time.Time
	// newSince is when records without an upload were first seen; zero if there are none.
	newSince time.Time
	// The last upload was asked for at uploadAt, when the stable records ended at uploadLimit.
	uploadAt    time.Time
	uploadLimit int64
	// retentionDue is set by a sweep. expired is the last request for it, which is not repeated.
	retentionDue bool
	expired      message.ExpireTier
	// hold is what consumer groups keep from that retention.
	hold logview.Hold
	// hasQueues: that retention needs a permit. permit is nil unless request is a step towards one.
	hasQueues bool
	permit    *tierPermit
	// deletions wait for the tier to start at their targets.
	deletions deletions
	gap       tierGap
}

// checkTier is a message of the partition to itself.
type checkTier struct{ of *tiering }

// tierLog is the log of this replica as tiering sees it.
type tierLog struct {
	*log.Log
	id         message.PartitionID
	leadership *message.Leadership
	published  *logview.Bounds
	// leads is set if this replica changes the tier, and isPublished if readers have its view, too.
	leads, isPublished bool
	// deleting is the log start that the disk is about to record; -1 if there is none.
	deleting int64
}

// uploadFrom is the first offset on disk that has no upload.
func (l tierLog) uploadFrom() int64 {
	return max(l.leadership.Tier.OrZero().End, l.Start())
}

// needsUpload reports whether stable records wait for an upload.
func (l tierLog) needsUpload() bool {
	return l.isPublished && l.leadership.Config.Remote.Copy && l.published.IsLeader && l.uploadFrom() < l.published.LastStableOffset
}

// offerLost has the lost object with an offset uploaded again, if this log has that offset. The
// records below stable are committed, and in no open transaction.
func (l tierLog) offerLost(c stage.Context, offset, stable int64) {
	tier := l.leadership.Tier
	if !tier.HasRecords() || offset < max(l.Start(), tier.Start) || offset >= min(stable, tier.End) {
		return
	}
	view := l.View(logview.Bounds{LogStart: l.Start(), HighWatermark: stable, LastStableOffset: stable,
		LogEnd: l.End(), Tier: tier})
	c.Send(message.UploaderAt(c.Self().Node), &message.Upload{Partition: l.id, View: view, From: offset, Limit: stable})
}

// advance sends the next request, if one is due.
func (t *tiering) advance(c stage.Context, l tierLog) {
	if t.prepared != nil && t.prepared.Version <= l.leadership.Tier.OrZero().Version {
		t.prepared = nil
	}
	switch {
	case t.request.IsOpen() || c.Now().Before(t.retryAt), t.prepared != nil && t.committed:
	case t.prepared != nil:
		commit := &message.CommitTier{Partition: l.id, LeaderEpoch: l.leadership.LeaderEpoch, Tier: *t.prepared}
		t.request.Ask(c, message.ControllerAt(c.Self().Node), commit, commitTierTimeout, (*Partition).receiveTier)
	default:
		if m := t.nextChange(l, c.Now()); m != nil {
			expiry, expiring := m.(*message.ExpireTier)
			t.expiring = expiring
			if expiring && expiry.Start == 0 && t.hasQueues {
				t.beginPermit(c, l, *expiry)
				return
			}
			t.askUploader(c, m)
		}
	}
}

// nextChange returns a request for the uploader, or nil.
func (t *tiering) nextChange(l tierLog, now time.Time) any {
	if m := t.nextExpiry(l, now); m != nil {
		return m
	}
	if !l.needsUpload() || t.gap.mayBeFilled(l) {
		t.newSince = time.Time{}
		return nil
	}
	switch {
	case t.newSince.IsZero():
		t.newSince = now
	case l.uploadFrom() >= t.uploadLimit && t.uploadAt.After(t.newSince): // the rest has come since
		t.newSince = t.uploadAt
	}
	limits := &l.leadership.Config.Remote
	// On a full disk no object fills up, and local retention needs the upload.
	if now.Sub(t.newSince) < limits.UploadInterval && !l.DiskFull() &&
		l.bytesWithoutUpload(limits.ObjectBytes) < limits.ObjectBytes {
		return nil
	}
	t.uploadAt = now
	t.uploadLimit = l.published.LastStableOffset
	return &message.Upload{Partition: l.id, LeaderEpoch: l.leadership.LeaderEpoch, View: l.View(*l.published),
		From: l.uploadFrom(), Limit: l.published.LastStableOffset, MaxBytes: int(limits.ObjectBytes),
		ByArrival: l.leadership.Config.AgesByArrival}
}

// nextExpiry returns the request for what DeleteRecords and retention delete from the tier, or nil.
func (t *tiering) nextExpiry(l tierLog, now time.Time) *message.ExpireTier {
	tier, config := l.leadership.Tier, &l.leadership.Config
	m := message.ExpireTier{Tier: tier, BeforeMillis: -1, KeepBytes: -1}
	for _, d := range t.deletions {
		m.Start = max(m.Start, d.target)
	}
	// A deletion from before the topic was tiered would leave a hole after the first uploads.
	if l.deleting > tier.OrZero().Start {
		m.Start = max(m.Start, l.deleting)
	}
	if m.Start > 0 {
		return &m
	}
	due := t.retentionDue && config.CleanupDelete && tier.HasRecords() && !t.gap.mayBeFilled(l)
	t.retentionDue = false
	if !due {
		return nil
	}
	if age := config.MaxAgeMillis(now); age >= 0 && tier.OldestMillis < now.UnixMilli()-age {
		m.BeforeMillis = now.UnixMilli() - age
		m.Hold = t.hold
	}
	// A record that is in both tiers counts once.
	if limit := config.RetentionBytes; limit >= 0 {
		if keep := max(limit-l.bytesWithoutUpload(limit), 0); keep < tier.Bytes {
			m.KeepBytes = keep
		}
	}
	if m.BeforeMillis < 0 && m.KeepBytes < 0 || m == t.expired {
		return nil
	}
	t.expired = m
	return &m
}

// bytesWithoutUpload returns the size of the stable batches after the tier.
func (l tierLog) bytesWithoutUpload(enough int64) int64 {
	return BatchBytes(l.View(*l.published), l.uploadFrom(), l.published.LastStableOffset, enough)
}

// BatchBytes returns the size of the batches between two offsets on the disk, from the index. It
// stops counting when it has enough.
func BatchBytes(v logview.View, from, limit, enough int64) (bytes int64) {
	const step = 1 << 30
	for at := from; at < limit && bytes < enough; {
		s, err := v.Read(at, limit, int(min(enough-bytes, step)), true)
		if err != nil || s.Bytes == 0 {
			break
		}
		bytes += int64(s.Bytes)
		at = s.Next
	}
	return bytes
}

// answered takes the answer to the request.
func (t *tiering) answered(c stage.Context, l tierLog) {
	t.request.End()
	if t.permit != nil {
		t.permitAnswered(c, l)
		return
	}
	switch m := c.Message().(type) {
	case *message.TierPrepared:
		t.prepareAnswered(c, l, m)
	case *message.TierCommitted:
		t.commitAnswered(m.Code, c.Now())
	default: // a commit may yet take effect, and the version then refuses its repetition
		t.backOff(c.Now())
	}
}

func (t *tiering) prepareAnswered(c stage.Context, l tierLog, m *message.TierPrepared) {
	switch {
	case m.Err != nil:
		if t.backoff == 0 {
			c.Log().Warn("object store not updated; records stay on disk and it is tried again",
				"topic", l.leadership.TopicName, "partition", l.id.Index, "err", m.Err)
		}
		if damage, damaged := errors.AsType[*logview.Damaged](m.Err); damaged {
			c.Send(c.Self(), damage)
		}
		t.backOff(c.Now())
	case m.Tier != nil:
		t.backoff = 0
		t.prepared = m.Tier
		t.committed = false
	default:
		t.retryAt = c.Now().Add(time.Millisecond) // nothing has changed, so wait for the next check
	}
}

func (t *tiering) commitAnswered(code message.Code, now time.Time) {
	t.committed = code == message.OK
	if !t.committed {
		t.backOff(now)
	}
}

func (t *tiering) backOff(now time.Time) {
	t.backoff = min(max(2*t.backoff, tierCheckInterval), tierBackoffMax)
	t.retryAt = now.Add(t.backoff)
	t.expired = message.ExpireTier{}
}
