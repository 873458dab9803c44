package sink

import (
	"context"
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

// checkPredecessors notes the rows that new lineages replace, and fails if one has gone back. It
// locks the rows.
func (o *offsets) checkPredecessors(ctx context.Context) error {
	rows, err := o.run(ctx, "SELECT topic, partition, lineage, next_offset, $4::text FROM "+o.table+" o, "+offsetRows+
		" WHERE "+sameRow+" ORDER BY t, p FOR UPDATE OF o")
	if err != nil {
		return err
	}
	found := map[connect.Partition]predecessor{}
	for _, row := range rows {
		number, _ := strconv.ParseInt(row[1], 10, 32)
		next, _ := strconv.ParseInt(row[3], 10, 64)
		found[connect.Partition{Topic: row[0], Number: int32(number)}] = predecessor{row[2], next}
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
