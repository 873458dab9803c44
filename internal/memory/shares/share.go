// Package shares divides a program's memory limit among its tables, caches and buffers. Its table
// also makes that of docs/reference/memory.md.
package shares

// Share is the part of the memory limit that one kind of data may take in the whole process.
type Share struct {
	// Name identifies it in metrics and reports.
	Name string
	// Holds describes its data, and WhenFull the effect of its limit.
	Holds, WhenFull string
	// Divisor divides the memory limit. Min and Max bound the result, unless they are zero.
	Divisor, Min, Max int64
	// Setting replaces the share if it is given; empty if there is none.
	Setting string
	// InTransit is set for bytes that leave the process by themselves once no new ones come in.
	InTransit bool
}

// Of returns the share of a memory limit, in bytes.
func (s *Share) Of(limit int64) int64 {
	bytes := max(limit/s.Divisor, s.Min)
	if s.Max > 0 {
		return min(bytes, s.Max)
	}
	return bytes
}
