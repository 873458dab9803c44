package rejoin

// Log has the bounds of a partition in one cluster.
type Log struct{ Start, End int64 }

// Takeover is where the source's copy ended when it became writable.
type Takeover struct {
	// Stable is the offset below which no transaction was open.
	Stable, End int64
	// IsOfThisLog is false if the source no longer knows which cluster it had copied.
	IsOfThisLog bool
}

// Facts are those of one partition.
type Facts struct {
	Here, Source Log
	// Unexpired is the source's first offset that its retention still keeps.
	Unexpired int64
	// Takeover is nil if the source reports none.
	Takeover *Takeover
	// IsRecreated: the source has taken over an earlier topic of this name from this cluster.
	IsRecreated bool
	// OwnEnd is where this log ended when it was last promoted itself.
	OwnEnd int64
	// Unclean: an unclean election on either side may have replaced records below the takeover's end.
	Unclean    bool
	IsFailback bool
	// ReplacesValues: a record can make a stream remove an earlier one from anywhere in the log.
	ReplacesValues bool
	// IsTiered is for the log here. HasTransactions: this cluster has had any.
	IsTiered, HasTransactions bool

	// Equal is the end of the last batch within Overlap that both logs have, or 0. Differs: a record
	// after it differs.
	Equal   int64
	Differs bool
}

// Overlap returns the offsets to compare. Records after the takeover are equal only by chance.
func (f Facts) Overlap() Log {
	both := Log{max(f.Here.Start, f.Source.Start), min(f.Here.End, f.Source.End)}
	if t := f.Takeover; t != nil && (t.IsOfThisLog || f.IsFailback) {
		both.End = min(both.End, max(t.End, f.OwnEnd))
	}
	return both
}

// trustsTakeover reports whether its end also counts for records that only one side still has.
func (f Facts) trustsTakeover() bool {
	t := f.Takeover
	if t == nil || f.Differs || f.Unclean || t.End > min(f.Here.End, f.Source.End) {
		return false
	}
	return t.IsOfThisLog || t.End == f.Here.End
}

// Plan is what becomes of the log here.
type Plan struct {
	// Shared is the offset below which both logs have one history. The rest is set aside.
	Shared int64
	// Keep is where the copy goes on. It is at most Shared, and 0 if the log is copied anew.
	Keep int64
}

// Decide keeps only records that are known to be the source's, and only if none is missing before.
func Decide(f Facts) Plan {
	p := Plan{Shared: f.Equal}
	if f.trustsTakeover() {
		p.Shared = max(p.Shared, f.Takeover.End)
	}
	p.Keep = p.Shared
	switch {
	case p.Shared >= f.Here.End:
	case f.ReplacesValues && !f.IsTiered:
		p.Keep = 0
	// An object has the results of its transactions, and the tail may have decided those.
	case !f.IsTiered || !f.HasTransactions:
	case f.Takeover != nil && f.Takeover.End == p.Shared:
		p.Keep = min(p.Shared, f.Takeover.Stable)
	default:
		p.Keep = 0
	}
	if p.Keep < f.Here.Start || f.Here.Start > max(f.Source.Start, f.Unexpired) {
		p.Keep = 0
	}
	return p
}
