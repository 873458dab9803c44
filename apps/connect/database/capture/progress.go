package capture

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Progress counts the rows of a snapshot, and sets source.snapshot of the first and last ones.
type Progress struct {
	// KeepsFirstMark leaves the first row marked "first" if it also ends its table, as Debezium does.
	KeepsFirstMark bool
	Rows           int64
	// last is the envelope of the latest row. It must stay in the open batch until the next row has
	// been read, so that it can be marked as the last of its table or of all.
	last *connect.Struct
}

// NoteRow takes the result of [Events.Add].
func (n *Progress) NoteRow(envelope *connect.Struct, beginsTable bool) {
	n.last = envelope
	if n.Rows == 0 {
		n.MarkLast("first")
	} else if beginsTable {
		n.MarkLast("first_in_data_collection")
	}
	n.Rows++
}

// MarkTableEnd marks the latest row as the last of its table.
func (n *Progress) MarkTableEnd() {
	if n.Rows > 1 || !n.KeepsFirstMark {
		n.MarkLast("last_in_data_collection")
	}
}

// MarkLast sets source.snapshot of the latest row.
func (n *Progress) MarkLast(mark string) {
	if n.last != nil {
		source := *n.last.Values[envelopeSource].(*connect.Struct)
		source.Values = slices.Clone(source.Values)
		source.Values[SourceSnapshot] = mark
		n.last.Values[envelopeSource] = &source
	}
}
