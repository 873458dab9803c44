package check

import "github.com/troupe-broker/troupe/persistence/record"

// offsetRange is a range of offsets: next is the first one after it.
type offsetRange struct{ first, next int64 }

// Damaged records that the disk has changed bytes of the batches in a range of offsets.
func (h *History) Damaged(p *Partition, first, next int64) {
	h.Damage = true
	p.damage = append(p.damage, offsetRange{first, next})
}

// IsDamaged reports whether the batch at an offset may be unreadable.
func (p *Partition) IsDamaged(offset int64) bool {
	for _, s := range p.damage {
		if s.first <= offset && offset < s.next {
			return true
		}
	}
	return false
}

// HasDamage reports whether the disk has damaged any batch of the partition.
func (p *Partition) HasDamage() bool { return len(p.damage) > 0 }

// DamagedTo returns the end of the last damaged range; 0 if there is none.
func (p *Partition) DamagedTo() (offset int64) {
	for _, s := range p.damage {
		offset = max(offset, s.next)
	}
	return offset
}

// Unreadable checks an offset that a response reports as damaged. An upload that was given up can
// be: the simulator deletes objects before the lease of a node that is cut off has ended.
func (h *History) Unreadable(p *Partition, offset int64) {
	isLost := p.lostObject.first <= offset && offset < p.lostObject.next
	if !p.IsDamaged(offset) && !isLost && offset >= min(p.deleteRequestedTo, p.uploadedTo) {
		h.Fail(DamageIsNamed, "%s: offset %d was reported as damaged, and the damaged ranges are %v.", p, offset, p.damage)
	}
}

// corrupted reports whether the disk has visibly damaged the batch that should hold an offset.
func (h *History) corrupted(p *Partition, b record.Batch, offset int64) bool {
	if !p.IsDamaged(offset) {
		return false
	}
	size := b.Size()
	if size < record.HeaderSize || size > len(b) {
		return true
	}
	b = b[:size]
	known := h.sentBatch(p, b)
	return b.Checksum() != b.CRC() || known == nil || known.Partition != p || offset < b.BaseOffset() || offset >= b.NextOffset()
}
