package disk

import (
	"time"

	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logsync"
)

// writeback has the system write the dirty pages of log files to disk all the time, in small
// portions. A sync has to write all dirty pages of a file, and while it writes megabytes the
// journal's syncs wait.
type writeback struct {
	queue   []*partitionState
	running bool
	// unsupported is set when the system has no such call.
	unsupported bool
}

// Messages that the actor sends to itself.
type (
	writeBackNext struct{}
	writtenBack   struct{ ok bool }
)

const (
	// writebackBytes is how much of one partition is worth a system call.
	writebackBytes = 128 << 10
	// writebackPause is the pause between portions, in which the journal has the disk to itself.
	writebackPause = 2 * time.Millisecond
	// writebackOverdueBytes is how much a partition must have to join the portion of another.
	writebackOverdueBytes = 512 << 10
	// writebackBacklog is the length of the queue at which a portion may have two partitions; at
	// twice the length it may have three, and so on.
	writebackBacklog = 16
	writebackCost    = 100 * time.Microsecond
)

// queueWriteback records that bytes of a partition went to the journal, while those in its files
// may still be in the page cache only.
func (d *Disk) queueWriteback(c stage.Context, p *partitionState) {
	w := &d.writeback
	p.unwritten += p.bytes
	if p.unwritten < writebackBytes || p.writebackQueued || w.unsupported {
		return
	}
	p.writebackQueued = true
	w.queue = append(w.queue, p)
	if !w.running {
		d.writeBackNext(c)
	}
}

// nextPortion returns the partitions at the front of the queue that are written back together.
// Under load each one first waits longer for its turn, because few large writes cost less than many
// small ones.
func (w *writeback) nextPortion() []*partitionState {
	n := 1
	for n <= len(w.queue)/writebackBacklog && w.queue[n].unwritten >= writebackOverdueBytes {
		n++
	}
	return w.queue[:n]
}

// writeBackNext writes back the next portion of files.
func (d *Disk) writeBackNext(c stage.Context) {
	w := &d.writeback
	w.running = len(w.queue) > 0
	if !w.running {
		return
	}
	portion := w.nextPortion()
	w.queue = w.queue[len(portion):]
	var files []logsync.WriteBacker
	for _, p := range portion {
		p.writebackQueued = false
		known := len(files)
		for _, f := range p.unsyncedFiles {
			if f, ok := f.(logsync.WriteBacker); ok {
				files = append(files, f)
			}
		}
		if len(files) > known {
			p.unwritten = 0
		}
	}
	c.Offload(writebackCost, func() any {
		ok := true
		for _, f := range files {
			ok = f.WriteBack() && ok
		}
		return &writtenBack{ok}
	})
}

func (d *Disk) writtenBack(c stage.Context, m *writtenBack) {
	w := &d.writeback
	if !m.ok {
		w.unsupported = true
		w.running = false
		w.queue = nil
		return
	}
	c.After(writebackPause, &writeBackNext{})
}
