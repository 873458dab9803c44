package log

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestOnlyRecentAppendsAreFresh(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var f freshness
		var appended []time.Time
		now := time.Unix(1_700_000_000, 0)
		for range 30 {
			if rapid.IntRange(0, 9).Draw(t, "truncates") == 0 {
				appended = appended[:rapid.IntRange(0, len(appended)).Draw(t, "end")]
			}
			f.appended(int64(len(appended)), now)
			appended = append(appended, now)
			v := &view{freshFrom: f.first, freshSince: f.began}
			if !v.IsFresh(int64(len(appended)-1), now) {
				t.Fatal("the last batch is not fresh")
			}
			now = now.Add(time.Duration(rapid.IntRange(0, 40).Draw(t, "seconds")) * time.Second)
			for offset, at := range appended {
				if age := now.Sub(at); age > 4*freshPeriod && v.IsFresh(int64(offset), now) {
					t.Fatalf("offset %d is fresh after %v", offset, age)
				}
			}
		}
	})
}
