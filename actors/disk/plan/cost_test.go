package plan

import (
	"slices"
	"testing"
	"time"
)

// A line that charges the cost of files to the bytes does not keep them from a quicker journal.
func TestSlowDirectSyncsAreLeft(t *testing.T) {
	p := New(16)
	p.direct = costLine{slope: 4 * p.journal.slope}
	p.chosen = Direct
	p.byteRate = 100e6
	partitions := slices.Repeat([]Partition{{Files: 1, Bytes: 32 << 10}}, 1000)
	p.Choose(time.Unix(0, 0), partitions, 64<<20)
	if way := partitions[0].Way; way != Journal {
		t.Errorf("the way is %s", way)
	}
}
