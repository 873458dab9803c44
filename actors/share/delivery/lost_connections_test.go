package delivery

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestALostConnectionIsACrashOnceItsMemberIsGone(t *testing.T) {
	for name, c := range map[string]struct {
		keepAlive time.Duration
		// The member leaves at leavesAt, and the lock ends at endsAt, in seconds.
		leavesAt, endsAt int64
		alone            bool
	}{
		"stays":               {10 * time.Minute, 9999, 600, true},
		"leaves":              {10 * time.Minute, 2, 2, true},
		"times out":           {10 * time.Minute, 45, 45, true},
		"had a job elsewhere": {10 * time.Minute, 45, 45, false},
		"short keep-alive":    {time.Second, 9999, 30, true},
		"no keep-alive":       {0, 9999, 0, true},
	} {
		q, second := jobQueue(1, c.keepAlive), int64(-1)
		acquire(q, epoch, "a", 1)
		q.EndSession(epoch, &message.EndShareSession{Session: session("a"), Lost: true})
		q.EndAbandoned(epoch, epoch-1, nil) // this list is older than the member
		for q.Locked() > 0 && second < 9999 {
			second++
			now := epoch + 1000*second
			q.Advance(now)
			var members []message.LiveShareMember
			if second < c.leavesAt {
				members = append(members, message.LiveShareMember{Member: "a", SessionMillis: 45_000})
			}
			if q.WantsMembers() {
				q.KeepAlive(now, members)
				q.EndAbandoned(now, now, members)
			}
			for _, i := range q.NewInquiries() {
				q.Judge(now, i, c.alone || second > 0)
			}
		}
		if failures := q.pages.at(0).failures.get(0); second != c.endsAt || (failures == 1) != c.alone {
			t.Errorf("%s: the lock ends after %d s, with %d failures", name, second, failures)
		}
	}
}
