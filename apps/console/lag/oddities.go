package lag

import (
	"strings"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/lag"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// Oddities count the offsets that a lag leaves out.
type Oddities struct {
	// Beyond are between the ends and the commits after them, and Deleted between the commits and the
	// starts after them.
	Beyond, Deleted int64
	// Uncommitted are in partitions without a commit.
	Uncommitted int64
}

// OdditiesOf returns the sums over partitions.
func OdditiesOf(partitions ...admin.PartitionLag) (o Oddities) {
	for i := range partitions {
		switch p := &partitions[i]; {
		case p.Err != nil || p.Start == nil || p.End == nil:
		case p.Committed == nil:
			o.Uncommitted += lag.Of(lag.Position{Committed: -1, Start: *p.Start, End: *p.End}).Records
		default:
			o.Beyond += min(max(*p.Committed-*p.End, 0), 1<<40) // a commit can be any number
			o.Deleted += lag.Of(lag.Position{Committed: *p.Committed, Start: *p.Start, End: *p.End}).Deleted
		}
	}
	return o
}

// IsOutside reports whether a committed offset is outside its log.
func (o Oddities) IsOutside() bool { return o.Beyond > 0 || o.Deleted > 0 }

// Mark adds to the cell of a lag what that leaves out.
func (o Oddities) Mark(c web.Cell) web.Cell {
	var remarks []string
	if o.Beyond > 0 {
		remarks = append(remarks, "committed beyond the end")
	}
	if o.Deleted > 0 {
		remarks = append(remarks, "up to "+text.Count(o.Deleted)+" deleted unread")
	}
	if o.Uncommitted > 0 {
		remarks = append(remarks, "up to "+text.Count(o.Uncommitted)+" more without a commit")
	}
	if o.IsOutside() {
		c = c.In(web.Bad)
	}
	return c.WithNote(strings.Join(remarks, ", "))
}

// WithoutCommit returns the cell for the lag of partitions of which none has a commit.
func (o Oddities) WithoutCommit() web.Cell {
	if o.Uncommitted == 0 {
		return web.None()
	}
	return web.Count(o.Uncommitted).Bound("≤").WithNote("no commit yet")
}
