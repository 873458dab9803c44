package journal

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/persistence/logsync"
)

// countedFile counts its syncs, and the files that were being written before the first sync.
type countedFile struct {
	written *atomic.Int32
	before  int32
	syncs   int
	err     error
}

func (f *countedFile) WriteBack(int64) (logsync.Writing, bool) {
	f.written.Add(1)
	return nil, true
}

func (f *countedFile) Sync() error {
	f.before = f.written.Load()
	f.syncs++
	return f.err
}

// Each file is synced once and has its own error. If not all can be synced at the same time, all
// are written first.
func TestSyncAllWritesManyFilesFirst(t *testing.T) {
	for _, c := range []struct{ parallel, written int }{{1, 0}, {8, 100}, {100, 0}} {
		var written atomic.Int32
		files := make([]logsync.Syncer, 100)
		for i := range files {
			files[i] = &countedFile{written: &written}
		}
		broken := errors.New("broken")
		files[42].(*countedFile).err = broken
		errs := SyncAll(files, c.parallel)
		for i, f := range files {
			f := f.(*countedFile)
			if f.syncs != 1 || int(f.before) != c.written || !errors.Is(errs[i], f.err) {
				t.Errorf("%d at a time: file %d: %d syncs after %d writes, error %v", c.parallel, i, f.syncs, f.before, errs[i])
			}
		}
	}
}
