package main

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// dirtyExpiry is the default of vm.dirty_expire_centisecs.
const dirtyExpiry = 30 * time.Second

// writeBackOften stands for Linux's own writeback on a machine where that waits longer than by
// default. It starts to write all dirty pages below a directory, until the context ends.
func writeBackOften(ctx context.Context, dir string) {
	const startWriting = 2 // SYNC_FILE_RANGE_WRITE
	for sleep(ctx, dirtyExpiry); ctx.Err() == nil; sleep(ctx, dirtyExpiry) {
		// The broker may delete files meanwhile, so errors are ignored.
		_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return nil
			}
			if f, err := os.Open(path); err == nil {
				_ = syscall.SyncFileRange(int(f.Fd()), 0, 0, startWriting)
				_ = f.Close()
			}
			return nil
		})
	}
}
