package dbsink

import (
	"context"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// rewind lowers the offsets that are past the end at which the brokers have failed over. The tables
// have all records before that end, and none of those after it.
func (o *offsets) rewind(ctx context.Context, own connect.Checkpoints) error {
	if err := o.task.Rewind(ctx, own); err != nil {
		return err
	}
	var lowered []OffsetRow
	for p, c := range own {
		if c.Next < o.stored[p] {
			row := o.rowOf(p)
			row.Next = c.Next
			lowered = append(lowered, row)
			o.stored[p] = c.Next
		}
	}
	return o.update(ctx, lowered)
}
