package vfs

import "golang.org/x/sys/unix"

func allocate(fd uintptr, size int64) error {
	_, err := retryInterrupted(func() (int, error) { return 0, unix.Fallocate(int(fd), 0, 0, size) })
	return err
}

// writeBack starts to write the pages up to end, or all of them with 0. It leaves out the flags
// that wait, because these would consume the error that the next sync must report.
func writeBack(fd uintptr, end int64) error {
	return unix.SyncFileRange(int(fd), 0, end, unix.SYNC_FILE_RANGE_WRITE)
}

func awaitWriteBack(fd uintptr) error {
	_, err := retryInterrupted(func() (int, error) {
		return 0, unix.SyncFileRange(int(fd), 0, 0, unix.SYNC_FILE_RANGE_WAIT_AFTER)
	})
	return err
}

// allocateBeyondEnd allocates space and leaves the file's length as it is.
func allocateBeyondEnd(fd uintptr, from, to int64) error {
	_, err := retryInterrupted(func() (int, error) {
		return 0, unix.Fallocate(int(fd), unix.FALLOC_FL_KEEP_SIZE, from, to-from)
	})
	return err
}

func allocatedBytes(fd uintptr) (int64, error) {
	const blockBytes = 512
	var s unix.Stat_t
	err := unix.Fstat(int(fd), &s)
	return s.Blocks * blockBytes, err
}
