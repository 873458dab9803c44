package objects

import (
	"time"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// partition has the records of one that are not written yet.
type partition struct {
	connect.Partition
	// repeat is the batch of an earlier task. No other begins before it is written.
	repeat *repeat
	// due is written at the end of Put, so that many rotations share one commit. open has the records
	// after those. Either can be nil.
	due, open *batch
	// directories has the numbers of the objects of open that take records.
	directories map[string]int
	// began is the time of the first record of open that is no tombstone, if hasValues is set.
	began     time.Time
	hasValues bool
	// deadline is the next time of the schedule.
	deadline time.Time
}

// rotate makes the open objects due.
func (p *partition) rotate() {
	if p.due == nil {
		p.due = p.open
	} else if p.open != nil {
		p.due.join(p.open)
	}
	p.open = nil
	p.directories = nil
	p.hasValues = false
}
