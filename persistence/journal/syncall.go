package journal

import (
	"sync"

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
	if parallel <= 1 {
		for i := range files {
			one(i)
		}
		return errorsOrNil(errs)
	}
	if len(files) > parallel {
		inParallel(len(files), writeBackParallel, func(i int) {
			if f, ok := files[i].(logsync.WriteBacker); ok {
				f.WriteBack()
			}
		})
	}
	inParallel(len(files), parallel, one)
	return errorsOrNil(errs)
}

// writeBackParallel is the number of files whose writing begins at a time. That takes the processor
// more than the disk.
const writeBackParallel = 4

// inParallel calls f for 0 to n-1 on so many goroutines, and returns when all calls have returned.
func inParallel(n, goroutines int, f func(i int)) {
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
