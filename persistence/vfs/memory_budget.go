package vfs

import (
	"cmp"
	"time"
)

// Budget limits the device of a MemoryFS, as a cloud limits a network disk. The device serves its
// operations in order. Writes reach it when they are written back or synced, and reads only if a
// loss of power has emptied the page cache. The zero Budget has no limits.
type Budget struct {
	// Operations and Bytes are the limits for a second.
	Operations, Bytes float64
	// OperationBytes is the most that counts as one operation; 256 KiB by default. A page is a 64th
	// of that, so a test can scale all sizes down.
	OperationBytes int64
	// Latency is the time of an operation on an idle device.
	Latency time.Duration
	// Burst is how much unused time the device saves up.
	Burst time.Duration
	// Wait is called with the time from now until an operation ends. The operations of one caller
	// overlap, so it must wait for the longest of these times, and not for their sum.
	Wait func(time.Duration)
}

// DeviceUse counts what has reached a device with a Budget.
type DeviceUse struct{ Operations, Written, Read int64 }

const readAheadBytes = 128 << 10

func (b *Budget) operationBytes() int64 { return cmp.Or(b.OperationBytes, 256<<10) }
func (b *Budget) pageBytes() int64      { return max(b.operationBytes()/64, 1) }

// device is the queue behind a Budget.
type device struct {
	// operationsPaid and bytesPaid are when each budget has paid for all operations so far.
	operationsPaid, bytesPaid time.Time
	// hasMetadata is set if files have grown on the device since the file system wrote its own log.
	hasMetadata bool
	used        DeviceUse
}

// pageCache is what the device has yet to do for one file.
type pageCache struct {
	// dirty is the number of bytes that have not been sent to the device.
	dirty int64
	// sentSize is the file's size when bytes were last sent, and sentUntil is when they are written.
	sentSize  int64
	sentUntil time.Time
	// The bytes below coldBelow are only on the device, except for the blocks in read.
	coldBelow int64
	read      map[int64]bool
}

// SetBudget replaces the budget. MemoryOptions.Now must be set.
func (m *MemoryFS) SetBudget(b Budget) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.opts.Budget = b
}

// DeviceUse returns what has reached the device since the last crash or kill.
func (m *MemoryFS) DeviceUse() DeviceUse {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.device.used
}

func (m *MemoryFS) hasBudget() bool { return m.opts.Budget.Operations > 0 }

// submit queues the operations for so many bytes, and returns when the last one ends.
func (m *MemoryFS) submit(bytes int64, counter *int64) time.Time {
	b, d, now := &m.opts.Budget, &m.device, m.opts.Now()
	operations := (bytes + b.operationBytes() - 1) / b.operationBytes()
	pay := func(paid time.Time, seconds float64) time.Time {
		return later(paid, now.Add(-b.Burst)).Add(time.Duration(seconds * float64(time.Second)))
	}
	d.operationsPaid = pay(d.operationsPaid, float64(operations)/b.Operations)
	d.bytesPaid = pay(d.bytesPaid, float64(bytes)/b.Bytes)
	d.used.Operations += operations
	*counter += bytes
	return later(now, later(d.operationsPaid, d.bytesPaid)).Add(b.Latency)
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (m *MemoryFS) waitUntil(end time.Time) {
	if m.hasBudget() && end.After(m.opts.Now()) {
		m.opts.Budget.Wait(end.Sub(m.opts.Now()))
	}
}

// sendDirty sends a file's dirty bytes to the device in whole pages, except for the last keep.
func (m *MemoryFS) sendDirty(f *file, keep int64) {
	c := &f.cache
	bytes := c.dirty - keep
	if bytes <= 0 {
		return
	}
	c.dirty = keep
	if m.hasBudget() {
		page := m.opts.Budget.pageBytes()
		c.sentUntil = m.submit((bytes+page-1)/page*page, &m.device.used.Written)
		m.device.hasMetadata = m.device.hasMetadata || f.size()-keep != c.sentSize
	}
	c.sentSize = f.size() - keep
}

// syncOnDevice waits for a file's bytes. The file system then writes its own log, once for all
// files that have grown by then.
func (m *MemoryFS) syncOnDevice(f *file) {
	m.sendDirty(f, 0)
	m.waitUntil(f.cache.sentUntil)
	if m.device.hasMetadata {
		m.writeMetadata(f.cache.sentUntil)
	}
}

// writeMetadata writes the file system's own log after an earlier operation, and waits for it.
func (m *MemoryFS) writeMetadata(after time.Time) {
	m.device.hasMetadata = false
	if m.hasBudget() {
		end := m.submit(m.opts.Budget.pageBytes(), &m.device.used.Written)
		m.waitUntil(later(end, after.Add(m.opts.Budget.Latency)))
	}
}

// readFromDevice waits for those of n bytes at a position that are not in the page cache.
func (m *MemoryFS) readFromDevice(f *file, at int64, n int) {
	if !m.hasBudget() {
		return
	}
	c, missing := &f.cache, int64(0)
	for block := at / readAheadBytes; block*readAheadBytes < min(at+int64(n), c.coldBelow); block++ {
		if c.read == nil {
			c.read = map[int64]bool{}
		}
		if !c.read[block] {
			c.read[block] = true
			missing += min(readAheadBytes, c.coldBelow-block*readAheadBytes)
		}
	}
	if missing > 0 {
		m.waitUntil(m.submit(missing, &m.device.used.Read))
	}
}
