package logview

// Tier is the part of a partition's log that is in the object store, as the metadata has it. It
// never changes. A nil Tier is that of a partition which never had one.
type Tier struct {
	// Version rises by one with each change, also when tiering is switched off. An object names the
	// one version that can add it, so a late upload can never become part of the log.
	Version int64
	// Start is the log start offset. The first object may begin before it.
	Start int64
	// End is the offset after the last uploaded batch. It equals Start if there is no object.
	End int64
	// LastEpoch is the leader epoch of the batch before End; -1 if it is not known.
	LastEpoch int32
	// Bytes is the size of the batches in all objects.
	Bytes int64
	// OldestMillis is the time from which retention counts the age of the first object.
	OldestMillis int64
	// Manifest lists the objects. It may also list some that are entirely below Start and deleted.
	Manifest Section
}

// Section is a checksummed range of bytes in an object. The zero Section is none.
type Section struct {
	Object   string
	Position int64
	Length   int64
	CRC      uint32 // CRC-32C
}

// HasRecords reports whether any record is in the store.
func (t *Tier) HasRecords() bool { return t != nil && t.Start < t.End }

// OrZero returns the tier's values, which are zero for nil.
func (t *Tier) OrZero() Tier {
	if t == nil {
		return Tier{}
	}
	return *t
}

// LogStart returns where a log begins for clients if its disk has the offsets from localStart on.
func (t *Tier) LogStart(localStart int64) int64 {
	if t.HasRecords() {
		return t.Start
	}
	return max(t.OrZero().Start, localStart)
}

// Start is the log start offset of both tiers together, which is the one that clients see.
func (b Bounds) Start() int64 { return b.Tier.LogStart(b.LogStart) }

// IsRemote reports whether an offset is in the log, but no longer on this disk. The tier can lack
// it: this node may not know of the latest upload yet.
func (b Bounds) IsRemote(offset int64) bool { return b.Start() <= offset && offset < b.LogStart }
