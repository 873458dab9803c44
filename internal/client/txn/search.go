package txn

// Search finds the records that a broker refuses. A refusal fails the whole transaction and names
// no record, so each refused range is tried again in halves.
//
// Ranges come from left to right: each begins at the first item that is neither accepted nor found.
// So a caller that commits the accepted ranges keeps their order. The zero Search is done.
type Search struct {
	from int
	// ends has the ends of the ranges that are left. That of the next range is the last.
	ends []int
}

// NewSearch returns a search among a number of items. Its first range has all of them.
func NewSearch(items int) Search {
	if items == 0 {
		return Search{}
	}
	return Search{ends: []int{items}}
}

// Done reports whether each item is accepted or found.
func (s *Search) Done() bool { return len(s.ends) == 0 }

// Range returns the items to try next. It stays the same until Report.
func (s *Search) Range() (from, to int) { return s.from, s.ends[len(s.ends)-1] }

// Report takes the result of trying the range. It returns true if a single item is refused.
func (s *Search) Report(refused bool) (found bool) {
	from, to := s.Range()
	if refused && to-from > 1 {
		s.ends = append(s.ends, (from+to)/2)
		return false
	}
	s.from = to
	s.ends = s.ends[:len(s.ends)-1]
	return refused
}
