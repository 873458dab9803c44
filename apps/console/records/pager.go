package records

import (
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// pageRows is the number of records on a page.
const pageRows = 50

// pager fills one page. The address has the cursor "before" or "after", at which the page begins.
// A search that goes on in a later request also has "resume", and the number of rows "shown".
type pager struct {
	*selection
	scan *read.Scan[row]
	// origin is where the page begins, and shown counts its rows.
	origin read.Cursor
	shown  int64
}

func (v *selection) newPager() (*pager, error) {
	p := &pager{selection: v}
	search := read.Search[row]{To: v.end(), Backward: v.isNewestFirst(), Match: v.filter.Match, Row: v.newRow}
	name := "after"
	if v.r.Value("before") != "" || v.r.Value("after") != "" {
		search.Backward = v.r.Value("before") != ""
	}
	if search.Backward {
		name = "before"
		search.To = v.start()
	}
	beginning, err := v.beginning()
	if err == nil {
		p.origin, err = v.cursor(name, beginning)
	}
	if err == nil {
		search.From, err = v.cursor("resume", p.origin)
	}
	if err == nil {
		p.shown, err = v.r.Number("shown", 0, 0, pageRows)
	}
	if err != nil {
		return nil, err
	}
	search.Limit = pageRows - int(p.shown)
	p.scan = read.NewScan(v.Topic, search)
	return p, nil
}

// step returns further rows in the order of the scan.
func (p *pager) step() ([]row, error) {
	rows, err := p.scan.Step(p.r.Context())
	p.shown += int64(len(rows))
	return rows, err
}

// isReversed reports whether the scan finds the last row of the page first.
func (p *pager) isReversed() bool { return p.scan.Backward != p.isNewestFirst() }

// resumeAddress returns the address at which the search goes on, with its rows so far.
func (p *pager) resumeAddress() string {
	name := "after"
	if p.scan.Backward {
		name = "before"
	}
	return address(p.r, "records-search", name, p.origin.String(), "resume", p.scan.Cursor().String(),
		"shown", strconv.FormatInt(p.shown, 10))
}

// footer is the end of a list.
type footer struct {
	Status string
	// Pages lead to the previous and the next page, and Exports to files.
	Pages, Exports []web.Link
	// Percent is the progress of a search that is running.
	Percent   int
	IsRunning bool
}

// bounds returns the cursors between which the page lies so far.
func (p *pager) bounds() (low, high read.Cursor) {
	if p.scan.Backward {
		return p.scan.Cursor(), p.origin
	}
	return p.origin, p.scan.Cursor()
}

func (p *pager) footer(isRunning bool) web.Block {
	low, high := p.bounds()
	older, newer, passed := p.Between(p.start(), low), p.Between(high, p.end()), p.Between(low, high)
	f := footer{Status: text.Plural(p.shown, "record"), IsRunning: isRunning}
	left := newer
	if p.scan.Backward {
		left = older
	}
	switch {
	case isRunning:
		f.Percent = int(100 * float64(passed) / float64(max(passed+left, 1)))
		f.Status = "Searching: " + text.Count(p.shown) + " found in " + text.Count(passed) + " of " + text.Plural(passed+left, "record")
	case p.isFiltered:
		f.Status = text.Count(p.shown) + " found in " + text.Plural(passed, "record")
	case p.shown == 0 && (p.UnreadCount > 0 || slices.ContainsFunc(p.Partitions, func(one *read.Partition) bool { return one.Err != nil })):
		f.Status = "No records could be read."
	case p.shown == 0:
		f.Status = "There are no records here."
	}
	if newer > 0 && (isRunning || p.MayHaveRecords(p.r.Context(), high, p.end(), false)) {
		f.Pages = append(f.Pages, web.Link{Text: "Newer", URL: address(p.r, "records", "after", high.String())})
	}
	if older > 0 && (isRunning || p.MayHaveRecords(p.r.Context(), low, p.start(), true)) {
		f.Pages = append(f.Pages, web.Link{Text: "Older", URL: address(p.r, "records", "before", low.String())})
	}
	if len(f.Pages) == 2 && !p.isNewestFirst() {
		f.Pages[0], f.Pages[1] = f.Pages[1], f.Pages[0]
	}
	if p.shown > 0 && !isRunning {
		f.Exports = exportLinks(p.r, low, high)
	}
	return web.Custom{Template: "records-footer", Data: f}
}
