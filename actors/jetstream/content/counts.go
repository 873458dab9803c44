package content

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/persistence/index"
)

// SubjectCounts returns a page of the subjects that match a filter, with their numbers of messages,
// and how many match. It keeps at most twice the subjects up to the end of the page in memory.
func (c *Content) SubjectCounts(filter string, offset, limit int) (page map[string]uint64, total int) {
	type counted struct {
		name  string
		count uint64
	}
	var first []counted
	end := max(0, min(offset, c.State().Subjects)+limit)
	trim := func() {
		slices.SortFunc(first, func(a, b counted) int { return strings.Compare(a.name, b.name) })
		first = first[:min(end, len(first))]
	}
	c.Subjects([]string{filter}, func(name string, one index.Subject) {
		total++
		first = append(first, counted{name, one.Count})
		if len(first) > 2*end {
			trim()
		}
	})
	trim()
	page = map[string]uint64{}
	for _, s := range first[min(max(offset, 0), len(first)):] {
		page[s.name] = s.count
	}
	return page, total
}
