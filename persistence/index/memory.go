package index

import "cmp"

// tablesDivisor divides an index's memory for one table. While a table is written the next one
// fills, and subjects and IDs each have their own.
const tablesDivisor = 4

// TableBytes returns the size of one table in an index that may take so much memory.
func TableBytes(allowed int) int { return allowed / tablesDivisor }

// Fit has the index move to files what exceeds so many bytes. The next Save does the work.
// subjectBytes replaces Files.SubjectBytes.
func (x *Index) Fit(allowed, subjectBytes int) {
	for _, t := range x.spills.sets {
		t.bytesMax = TableBytes(allowed)
	}
	x.subjects.bytesMax = subjectBytes
	if b := x.growingBlock(); b != nil && b.data.bytes() > allowed/2 {
		x.shortBlock = b.count
		x.finishBlock()
	}
	for most := len(x.loaded) - 1; most > 0 && x.loadedBytes() > allowed/2; most-- {
		x.Unload(most)
	}
}

// blockSize returns the number of messages that blocks have at present.
func (x *Index) blockSize() int { return cmp.Or(x.shortBlock, x.files.BlockSize) }

// MovableBytes returns the memory that Fit limits, with or without that of the subjects.
func (x *Index) MovableBytes(withSubjects bool) int {
	bytes := x.loadedBytes()
	if b := x.growingBlock(); b != nil {
		bytes += b.data.bytes()
	}
	for _, t := range x.spills.sets {
		if withSubjects || t != x.subjects {
			bytes += t.tableBytes()
		}
	}
	return bytes
}

func (x *Index) loadedBytes() (bytes int) {
	for _, b := range x.loaded {
		bytes += b.data.bytes()
	}
	return bytes
}
