package partition

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/log"
)

// diskRetention returns what the disk keeps. Of a tiered partition it deletes only uploaded
// records.
func diskRetention(l *message.Leadership, committed int64) log.Retention {
	r, remote := retention(&l.Config, committed), &l.Config.Remote
	if remote.Copy || l.Tier.HasRecords() {
		r.Below = min(committed, l.Tier.OrZero().End)
	}
	if remote.Copy {
		r.Age = -1
		if remote.LocalRetentionMillis >= 0 {
			r.Age = millisDuration(remote.LocalRetentionMillis)
		}
		r.Bytes = remote.LocalRetentionBytes
		r.ByLastWrite = true
	}
	return r
}

// nextExpiry returns the request for what DeleteRecords and retention delete from the tier, or nil.
func (t *tiering) nextExpiry(l tierLog, now time.Time) *message.ExpireTier {
	tier, config := l.leadership.Tier, &l.leadership.Config
	m := message.ExpireTier{Tier: tier, BeforeMillis: -1, KeepBytes: -1}
	for _, d := range t.deletions {
		m.Start = max(m.Start, d.target)
	}
	// A deletion from before the topic was tiered would leave a hole after the first uploads.
	if n := len(l.deletions); n > 0 && l.deletions[n-1].target > tier.OrZero().Start {
		m.Start = max(m.Start, l.deletions[n-1].target)
	}
	if m.Start > 0 {
		return &m
	}
	due := t.retentionDue && config.CleanupDelete && tier.HasRecords()
	t.retentionDue = false
	if !due {
		return nil
	}
	if age := config.RetentionMillis; age >= 0 && tier.OldestMillis < now.UnixMilli()-age {
		m.BeforeMillis = now.UnixMilli() - age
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
