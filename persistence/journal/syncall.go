package journal

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/troupe-broker/troupe/persistence/logsync"
)

// SyncAll syncs the files, at most parallel at a time, and returns when it has tried all of them.
// It returns nil, or one error per file with nil for those that were synced. With parallel 1 it
// syncs them in order on the caller's goroutine. A file must not be in the list twice.
//
// All of many files are written first, without waiting. Otherwise the file system's own journal,
// which each sync waits for, is committed many times. A thousand files take half of the time.
func SyncAll(files []logsync.Syncer, parallel int) []error {
	errs := make([]error, len(files))
	one := func(i int) {
		errs[i] = files[i].Sync()
	}
	parallel = min(parallel, len(files))
	if parallel > 1 && len(files) > parallel {
		inParallel(len(files), writeBackParallel, func(i int) {
			if f, ok := files[i].(logsync.WriteBacker); ok {
				f.WriteBack(0)
			}
		})
	}
	inParallel(len(files), parallel, one)
	return errorsOrNil(errs)
}

// LogWrite is the part of one log in a call of WriteAll.
type LogWrite struct {
	// Files are written. Afterwards their syncs cover what the files had when the call began.
	Files []logsync.Syncer
	// Keep is the number of bytes at the end of each file that are left for later.
	Keep int64
	// Err is the result. It counts as the error of a sync.
	Err error
}

// WriteAll writes the dirty pages of the logs' files, and waits for them. It makes nothing durable.
// With parallel 1 it uses only the caller's goroutine. It returns false if the system cannot do
// this.
func WriteAll(logs []LogWrite, parallel int) (isSupported bool) {
	var isUnsupported atomic.Bool
	const logsPerGoroutine = 16
	inParallel(len(logs), min(parallel, writeBackParallel, len(logs)/logsPerGoroutine), func(i int) {
		if !logs[i].begin() {
			isUnsupported.Store(true)
		}
	})
	for i := range logs {
		for _, f := range logs[i].Files {
			if w, ok := f.(logsync.Writing); ok {
				logs[i].Err = errors.Join(logs[i].Err, w.Await())
			}
		}
	}
	return !isUnsupported.Load()
}

func (l *LogWrite) begin() (isSupported bool) {
	for i, f := range l.Files {
		f, ok := f.(logsync.WriteBacker)
		if !ok {
			continue
		}
		w, isSupported := f.WriteBack(l.Keep)
		if !isSupported {
			return false
		}
		if w != nil {
			l.Files[i] = w
		}
	}
	return true
}

// writeBackParallel is the number of files whose writing begins at a time. That takes the processor
// more than the disk.
const writeBackParallel = 4

// inParallel calls f for 0 to n-1 on so many goroutines, and returns when all calls have returned.
func inParallel(n, goroutines int, f func(i int)) {
	if goroutines <= 1 {
		for i := range n {
			f(i)
		}
		return
	}
	var group sync.WaitGroup
	for worker := range goroutines {
		group.Go(func() {
			for i := worker; i < n; i += goroutines {
				f(i)
			}
		})
	}
	group.Wait()
}

// errorsOrNil returns nil if all errors are nil.
func errorsOrNil(errs []error) []error {
	for _, err := range errs {
		if err != nil {
			return errs
		}
	}
	return nil
}
