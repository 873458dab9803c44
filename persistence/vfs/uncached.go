package vfs

// WriteUncached is WriteVec for bytes that are synced at once and rarely read. They bypass the page
// cache if the system allows it, which saves most of the CPU time of a large write and its sync.
// For that, the position and the total size must be multiples of 4096. Only a Sync makes them
// durable.
func WriteUncached(f File, pieces [][]byte, at int64) (int, error) {
	if f, ok := f.(uncachedWriter); ok {
		return f.writeUncached(pieces, at)
	}
	return f.WriteVec(pieces, at)
}

type uncachedWriter interface {
	writeUncached(pieces [][]byte, at int64) (int, error)
}

func (f *cachedFile) writeUncached(pieces [][]byte, at int64) (int, error) {
	file, err := f.pin("write")
	if err != nil {
		return 0, err
	}
	defer f.unpin()
	f.setDirty(true)
	return WriteUncached(file, pieces, at)
}
