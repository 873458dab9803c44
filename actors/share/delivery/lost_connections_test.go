package delivery

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

const heartbeatInterval = 5 * time.Second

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
		q.EndAbandoned(epoch, epoch-1, nil, heartbeatInterval) // this list is older than the member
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
				q.EndAbandoned(now, now, members, heartbeatInterval)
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

func TestALostConnectionIsACrashAfterThreeMissedHeartbeats(t *testing.T) {
	// Each case gives what is left of the session in a second after the loss.
	for name, c := range map[string]struct {
		session func(second int64) int64
		endsAt  int64
	}{
		"crashes":                    {func(s int64) int64 { return 45 - s }, 15},
		"crashes before a heartbeat": {func(s int64) int64 { return 40 - s }, 15},
		"has a long session":         {func(s int64) int64 { return 300 - s }, 15},
		"reconnects":                 {func(s int64) int64 { return 45 - s%5 }, 600},
		"misses two heartbeats":      {func(s int64) int64 { return 45 - s%14 }, 600},
		"reconnects and crashes":     {func(s int64) int64 { return 45 - max(s%5, s-100) }, 115},
		"gets a shorter session":     {func(s int64) int64 { return max(300-1000*s, 45-s%5) }, 600},
	} {
		q, second := jobQueue(1, 10*time.Minute), int64(-1)
		acquire(q, epoch, "a", 1)
		q.EndSession(epoch, &message.EndShareSession{Session: session("a"), Lost: true})
		for q.Locked() > 0 && second < 9999 {
			second++
			now := epoch + 1000*second
			members := []message.LiveShareMember{{Member: "a", SessionMillis: 1000 * c.session(second)}}
			q.Advance(now)
			q.KeepAlive(now, members)
			q.EndAbandoned(now, now, members, heartbeatInterval)
			for _, i := range q.NewInquiries() {
				q.Judge(now, i, true)
			}
		}
		if failures := q.pages.at(0).failures.get(0); second != c.endsAt || failures != 1 {
			t.Errorf("%s: the lock ends after %d s, with %d failures", name, second, failures)
		}
	}
}
