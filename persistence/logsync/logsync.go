// Package logsync has the values by which a log becomes durable: the files that it needs synced,
// and the entries that the journal replays over it. It opens no file, so messages may carry them.
package logsync

// Syncer is something whose bytes can be made durable: a file or a directory.
//
// Sync may block for long, and is called from other goroutines than the owner's. Syncers are
// compared with == so that each is synced once: one file or directory must have equal values (a
// pointer, or a struct that names it). Syncing what was removed in the meantime is not an error.
type Syncer interface{ Sync() error }

// WriteBacker is a Syncer whose dirty pages can be written before the sync.
type WriteBacker interface {
	// WriteBack begins to write them, except for those of the last keep bytes. It returns nil if
	// nothing has begun. isSupported is false if the system can never do that.
	WriteBack(keep int64) (w Writing, isSupported bool)
}

// Writing is a file whose pages are being written. Its Sync makes durable all that the file had at
// WriteBack, the kept bytes too.
type Writing interface {
	Syncer
	// Await waits for the pages. No Sync reports their error again, so it counts as that of a Sync.
	Await() error
}

// JournalEntry is the batch at BaseOffset, a truncation to BaseOffset (Batch is nil), or a move of
// the log start to BaseOffset (MoveLogStart).
//
// A batch is skipped if it lies below the log start, or if the log has the same batch at that place
// (same base offset, epoch and checksum); what follows it in the log stays. A batch that
// contradicts the log replaces the log from BaseOffset on.
type JournalEntry struct {
	LeaderEpoch  int32
	BaseOffset   int64
	Batch        []byte
	MoveLogStart bool
}
