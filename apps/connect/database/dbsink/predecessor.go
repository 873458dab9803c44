package dbsink

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// predecessor is the row of offsets that a lineage has replaced; zero if it had no record. A
// database that goes back behind it has lost rows that the lineage would not read again.
type predecessor struct {
	lineage string
	next    int64
}

// String returns the end of a checkpoint's State.
func (p predecessor) String() string {
	if p.next == 0 {
		return ""
	}
	return fmt.Sprintf(" %d %s", p.next, p.lineage)
}

func predecessorIn(state string) (p predecessor) {
	if words := strings.SplitN(state, " ", 4); len(words) == 4 {
		p.next, _ = strconv.ParseInt(words[2], 10, 64)
		p.lineage = words[3]
	}
	return p
}

// checkPredecessors notes the rows that new lineages replace, and fails if one has gone back.
func (o *offsets) checkPredecessors(rows []OffsetRow) error {
	found := map[connect.Partition]predecessor{}
	for _, row := range rows {
		found[row.partition()] = predecessor{row.Lineage, row.Stored}
	}
	for p, c := range o.task.Checkpoints {
		row, known := found[p], predecessorIn(c.State)
		switch {
		case row.lineage == c.Lineage:
		case c.State == "":
			known = row
		case known.next > 0 && (row.lineage != known.lineage || row.next < known.next):
			return fmt.Errorf("the database lacks commits of %s from before its offset was set or its topic was created again: "+
				"stop the connector, and set the offset from which the tables lack records (the database has %d)", p, row.next)
		}
		o.predecessors[p] = known
	}
	return nil
}
