package logview

// Hold keeps the records from an offset on, whatever their age. The zero value keeps none.
type Hold struct {
	IsSet bool
	From  int64
}

// HoldFrom returns the Hold of the records from an offset on.
func HoldFrom(offset int64) Hold { return Hold{IsSet: true, From: offset} }

// Keeps reports whether any record below an offset is held.
func (h Hold) Keeps(next int64) bool { return h.IsSet && next > h.From }
