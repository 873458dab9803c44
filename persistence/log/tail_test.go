package log

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestWhichAppendsSurviveAKill(t *testing.T) {
	for name, c := range map[string]struct {
		then func(l *Log) error
		end  int64
	}{
		"in the tail": {func(*Log) error { return nil }, 0},
		"written":     {(*Log).WriteTail, 1},
		"closed":      {(*Log).Close, 1},
		"rolled":      {func(l *Log) error { return l.roll(l.End()) }, 1},
		"synced":      {func(l *Log) error { return l.active().log.Sync() }, 1},
		"checked by retention": {func(l *Log) error {
			_, err := l.HasOld(Retention{Age: time.Hour, Bytes: -1, Below: l.End(), ByArrival: true}, time.Unix(2, 0))
			return err
		}, 0},
		"no more syncs": {func(l *Log) error {
			l.Configure(Config{})
			return nil
		}, 1},
	} {
		check := func(err error) {
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		disk, now := vfs.Memory(vfs.MemoryOptions{}), time.Unix(1, 0)
		files := vfs.Cached(disk, 8)
		vfs.KeepTails(files, vfs.TailOptions{Bytes: 1 << 20, BusyAppends: 1})
		l, _, err := Open(Options{FS: files, Dir: "t", Config: Config{Tail: true}}, now)
		check(err)
		builder := record.NewBuilder(0)
		builder.Add(1, nil, []byte("value"))
		b, err := builder.Build(nil)
		check(err)
		b.SetLeaderEpoch(0)
		l.SetClass(vfs.Records)
		check(l.Append(b, now))
		check(c.then(l))
		l, _, err = Open(Options{FS: disk.Kill(), Dir: "t"}, now)
		check(err)
		if l.End() != c.end {
			t.Errorf("%s: the log ends at %d, want %d", name, l.End(), c.end)
		}
	}
}
