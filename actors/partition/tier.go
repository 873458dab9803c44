package partition

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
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
	// request has no answer yet; 0 if there is none.
	request stage.RequestID
	// prepared is the next tier until the metadata has its version; nothing else begins meanwhile.
	// Its commit is repeated until committed is set, so that no object is uploaded twice.
	prepared  *logview.Tier
	committed bool
	// scheduled: a checkTier is on its way.
	scheduled bool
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
	// deletions wait for the tier to start at their targets.
	deletions []deletion
}

// checkTier is a message of the partition to itself.
type checkTier struct{ of *tiering }

// leadsTier reports whether this replica changes a tier.
func (p *Partition) leadsTier() bool {
	l := p.replica.Leadership()
	return l.Config.Remote.Enabled && p.replica.Leads()
}

// tierState returns the tiering of this leader epoch. Other replicas have none, to save memory.
func (p *Partition) tierState() *tiering {
	if p.tiering == nil {
		p.tiering = new(tiering)
	}
	return p.tiering
}

// endTiering gives up what is under way. The controller refuses it, and the collector deletes it.
func (p *Partition) endTiering(c stage.Context) {
	if p.tiering == nil {
		return
	}
	for _, d := range p.tiering.deletions {
		c.Answer(d.from, &message.RecordsDeleted{Code: message.NotLeaderOrFollower, LowWatermark: -1})
	}
	p.tiering = nil
}

// uploadFrom is the first offset on disk that has no upload.
func (p *Partition) uploadFrom() int64 {
	return max(p.replica.Leadership().Tier.OrZero().End, p.log.Start())
}

// needsUpload reports whether stable records wait for an upload.
func (p *Partition) needsUpload() bool {
	return p.leadsTier() && p.replica.Leadership().Config.Remote.Copy && p.viewPublished && p.published.IsLeader &&
		p.uploadFrom() < p.published.LastStableOffset
}

// tierIdle reports whether the log may be closed.
func (p *Partition) tierIdle() bool {
	t := p.tiering
	return !p.needsUpload() && (t == nil || t.request == 0 && t.prepared == nil && !t.retentionDue && len(t.deletions) == 0)
}

// checkTierSoon schedules a check if there is anything to do.
func (p *Partition) checkTierSoon(c stage.Context) {
	if !p.leadsTier() || p.tiering != nil && p.tiering.scheduled || p.tierIdle() {
		return
	}
	t := p.tierState()
	t.scheduled = true
	c.After(min(tierCheckInterval, p.replica.Leadership().Config.Remote.UploadInterval), &checkTier{t})
}

// advanceTier begins the next change of the tier, if one is due.
func (p *Partition) advanceTier(c stage.Context) {
	if p.phase != open || !p.leadsTier() {
		return
	}
	t, l := p.tierState(), p.replica.Leadership()
	p.continueDeletions(c)
	if t.prepared != nil && t.prepared.Version <= l.Tier.OrZero().Version {
		t.prepared = nil
	}
	switch {
	case t.request != 0 || c.Now().Before(t.retryAt), t.prepared != nil && t.committed:
	case t.prepared != nil:
		commit := &message.CommitTier{Partition: p.carried.ID, LeaderEpoch: l.LeaderEpoch, Tier: *t.prepared}
		t.request = c.Ask(message.ControllerAt(c.Self().Node), commit, commitTierTimeout)
	default:
		if m := p.nextTierChange(c.Now()); m != nil {
			t.request = c.Ask(message.UploaderAt(c.Self().Node), m, prepareTierTimeout)
		}
	}
	p.checkTierSoon(c)
}

// nextTierChange returns a request for the uploader, or nil.
func (p *Partition) nextTierChange(now time.Time) any {
	t, l := p.tiering, p.replica.Leadership()
	if m := p.nextExpiry(now); m != nil {
		return m
	}
	if !p.needsUpload() {
		t.newSince = time.Time{}
		return nil
	}
	switch {
	case t.newSince.IsZero():
		t.newSince = now
	case p.uploadFrom() >= t.uploadLimit && t.uploadAt.After(t.newSince): // the rest has come since
		t.newSince = t.uploadAt
	}
	limits := &l.Config.Remote
	if now.Sub(t.newSince) < limits.UploadInterval && p.bytesWithoutUpload(limits.ObjectBytes) < limits.ObjectBytes {
		return nil
	}
	t.uploadAt = now
	t.uploadLimit = p.published.LastStableOffset
	return &message.Upload{Partition: p.carried.ID, LeaderEpoch: l.LeaderEpoch, View: p.log.View(p.published),
		From: p.uploadFrom(), Limit: p.published.LastStableOffset, MaxBytes: int(limits.ObjectBytes)}
}

// bytesWithoutUpload returns the size of the stable batches after the tier.
func (p *Partition) bytesWithoutUpload(enough int64) int64 {
	return BatchBytes(p.log.View(p.published), p.uploadFrom(), p.published.LastStableOffset, enough)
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

// receiveTier dispatches the steps of a change.
func (p *Partition) receiveTier(c stage.Context) {
	t := p.tiering
	if m, ok := c.Message().(*checkTier); ok && m.of == t {
		t.scheduled = false
		p.advanceTier(c)
		return
	}
	if t == nil || t.request == 0 || c.Answers() != t.request {
		return
	}
	t.request = 0
	switch m := c.Message().(type) {
	case *message.TierPrepared:
		p.tierPrepared(c, m)
	case *message.TierCommitted:
		t.commitAnswered(m.Code, c.Now())
	default: // a commit may yet take effect, and the version then refuses its repetition
		t.backOff(c.Now())
	}
	p.advanceTier(c)
}

func (p *Partition) tierPrepared(c stage.Context, m *message.TierPrepared) {
	t, l := p.tiering, p.replica.Leadership()
	switch {
	case m.Err != nil:
		if t.backoff == 0 {
			c.Log().Warn("object store not updated; records stay on disk and it is tried again",
				"topic", l.TopicName, "partition", p.carried.ID.Index, "err", m.Err)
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

// continueDeletions hands the deletions that the tier has on to the disk.
func (p *Partition) continueDeletions(c stage.Context) {
	start := p.replica.Leadership().Tier.OrZero().Start
	p.tiering.deletions = slices.DeleteFunc(p.tiering.deletions, func(d deletion) bool {
		if d.target <= start {
			p.deleteRecords(c, d.from, &message.DeleteRecords{Offset: d.target})
		}
		return d.target <= start
	})
}
