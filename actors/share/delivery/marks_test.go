package delivery

import (
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/record"
)

// jobsWith returns a record for each name and value of a header.
func jobsWith(t *testing.T, pairs ...string) Batches {
	batch := build(t, 0, func(b *record.Builder) {
		for _, h := range headersOf(pairs...) {
			b.Add(epoch, nil, nil, h)
		}
	})
	return Batches{List: []record.Batch{batch}, Next: batch.NextOffset()}
}

func TestFaultyTimesMakeLettersOrWait(t *testing.T) {
	const hour = 3_600_000
	log := jobsWith(t, "troupe-delay-ms", "1h", "troupe-deliver-at", "2027-01-15 08:00:00", "troupe-delay-ms", "soon")
	for _, c := range []struct {
		target string
		dead   []Reason
	}{
		{"dlq.g", []Reason{DistantTime, UnreadableTime, UnreadableTime}},
		{"", nil},
	} {
		s := plainSettings()
		s.DeadLetterTopic = c.target
		s.Index.DelayMaxMillis = 3000
		q := newQueue(s)
		q.Index(epoch, Scan(log, s.Index, epoch))
		if !slices.EqualFunc(q.Dead(9), c.dead, func(d DeadRecord, why Reason) bool { return d.Reason == why }) {
			t.Errorf("%+v: dead are %v", c, q.Dead(9))
		}
		for offset, due := range []int64{epoch + hour, epoch + 12*hour, farthest}[len(c.dead):] {
			if r := q.describeRecord(int64(offset)); r.State != message.RecordDelayed || r.UntilMillis != due {
				t.Errorf("%+v: a record is %+v", c, r)
			}
		}
	}
}

func TestALowerMaximumLeavesWaitingRecords(t *testing.T) {
	s, log := plainSettings(), jobsWith(t, "troupe-delay-ms", "5000")
	s.DeadLetterTopic = "dlq.g"
	q := newQueue(s)
	for _, rules := range []setting.ShareIndex{{UnlimitedDelays: true}, {DelayMaxMillis: 10}} {
		s.Index = rules
		q.Configure(s)
		q.Index(epoch, Scan(log, rules, epoch))
		wantRanges(t, acquire(q, epoch, "a", 1))
	}
	wantRanges(t, acquire(q, epoch+4999, "a", 1))
	wantRanges(t, acquire(q, epoch+5000, "a", 1), ranged(0, 0, 1))
}

func TestLifeAndAgeBeginAfterTheDelay(t *testing.T) {
	log := jobsWith(t, "troupe-delay-ms", "5000")
	for fromDue, want := range map[bool]int64{false: epoch + 100, true: epoch + 5100} {
		rules := setting.ShareIndex{DelayMaxMillis: 5000, TTLMillis: 100, TTLFromDue: fromDue}
		for _, now := range []int64{epoch, epoch + 9000} {
			if got := Scan(log, rules, now).Entries[0].Expiry; got != want {
				t.Errorf("%+v: the expiry is %d, want %d", rules, got, want)
			}
		}
		if got := DueSince(log, 0, rules, epoch+9000); got != epoch+5000 {
			t.Errorf("the record is due since %d", got)
		}
	}
}
