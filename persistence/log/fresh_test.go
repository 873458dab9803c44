package log

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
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

func TestACheckReadsEachByteOnce(t *testing.T) {
	for _, size := range []int{100, 20_000, 100_000} {
		l, _ := mustOpen(t, Options{FS: vfs.Memory(vfs.MemoryOptions{}), Config: small(1 << 30)})
		for i := range int64(30) {
			if err := l.Append(batchOf(t, i, 0, record.None, size, epoch0.UnixMilli()), epoch0); err != nil {
				t.Fatal(err)
			}
		}
		damaged, read, err := l.view(logview.Bounds{}).Verify(0, l.End())
		if len(damaged) > 0 || err != nil || read < l.Bytes() || read > l.Bytes()+30*record.HeaderSize {
			t.Errorf("batches of %d bytes: %d of %d bytes were read: %v, %v", size, read, l.Bytes(), damaged, err)
		}
	}
}
