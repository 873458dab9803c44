//go:build integration

package console

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/tests/console/browser"
)

// frameSite has every block of the frame, below a path as behind a proxy.
type frameSite struct {
	*httptest.Server
	changes atomic.Int64
}

func newFrameSite(t *testing.T) (*frameSite, *browser.Tab) {
	browser.Need(t)
	s := &frameSite{}
	site := web.NewSite(web.Section{Title: "Things", Icon: "M4 6h16M4 12h16M4 18h10", Pages: map[string]web.PageFunc{"": s.things},
		Actions: map[string]web.Action{"add": {Form: s.form, Plan: s.plan}}})
	s.Server = httptest.NewServer(http.StripPrefix("/below", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !site.ServeAsset(w, r) {
			site.Serve(w, r, &web.User{Principal: "User:ann", HasSession: true, KafkaFlags: []string{"-b", "host:1"}})
		}
	})))
	t.Cleanup(s.Close)
	return s, browser.Open(t, s.URL+"/below")
}

func (s *frameSite) things(r *web.Request) (*web.Page, error) {
	names := []string{browser.Hostile, strings.Repeat("long", 8000), "turned\u202eround"}
	for i := range 60 {
		names = append(names, fmt.Sprint("thing-", i))
	}
	graph := web.Graph{Title: "Throughput", Summary: "2 MiB/s", Unit: web.UnitBytesPerSecond,
		Series: []web.Series{{Name: "in"}, {Name: browser.Hostile, Values: []float64{1, math.NaN(), math.Inf(1)}}}}
	for i := range 60 {
		graph.Times = append(graph.Times, time.Unix(1_800_000_000+60*int64(i), 0))
		graph.Series[0].Values = append(graph.Series[0].Values, 1e6*(2+math.Sin(float64(i)/5)))
	}
	return &web.Page{Title: "Things", Lead: "All things.", Refresh: 300 * time.Millisecond, Badges: []web.Cell{web.Badge("well", web.Good)},
		Actions: []web.Link{{Text: "Add", URL: web.URL("add"), Tone: web.Info}}, Tabs: []web.Link{{Text: "All", URL: web.URL("")}},
		Blocks: []web.Block{
			web.Stats{{Label: "Changes", Value: text.Plural(s.changes.Load(), "change"), Note: "so far"}, {Label: "Bad", Value: "3", Tone: web.Bad}},
			web.Notice{Tone: web.Warning, Title: "Look", Text: browser.Hostile, Commands: []string{"troupe doctor"}},
			web.Row{graph, web.Facts{Title: "Facts", Items: []web.Fact{{Label: "Since", Value: web.Time(graph.Times[0])}}}},
			web.NewTable(r, "things", names,
				web.Column[string]{Name: "Name", Cell: func(name string) web.Cell {
					return web.Name(name, web.URL(""))
				}},
				web.Column[string]{Name: "Size", Numeric: true, Cell: func(name string) web.Cell {
					return web.Count(math.MaxInt64-len(name)).WithBar(float64(len(name)), 20)
				}}),
		}}, nil
}

func (s *frameSite) form(*web.Request) (*web.Page, error) {
	return &web.Page{Title: "Add a thing", Blocks: []web.Block{&web.Form{Fields: []web.Field{{Name: "count", Label: "Count", Short: true},
		{Name: "secret", Label: "Secret", Kind: web.Password, Short: true}, {Name: "notes", Label: "Notes", Kind: web.Area, Hint: "Any."}}}}}, nil
}

func (s *frameSite) plan(r *web.Request) (*web.Change, error) {
	count, err := r.Number("count", 1, 1, 5000)
	return &web.Change{Question: "Add things?", Button: "Add things", Commands: []text.Command{r.Command("add", []string{r.Lines("notes")})},
		Do: func(*web.Request) (web.Done, error) {
			s.changes.Add(count)
			return web.Done{Message: "They are added."}, nil
		}}, err
}

func TestTablesAreFilteredSortedPagedAndExported(t *testing.T) {
	_, tab := newFrameSite(t)
	tab.Visit("")
	tab.Expect(browser.Hostile, `turned\u202eround`, "1–50 of 63")
	tab.Audit("frame")
	if file := tab.Download("Export CSV"); !strings.Contains(file, "\n\"'=1+1") || !strings.Contains(file, "thing-59,9223372036854775799\n") {
		t.Errorf("the export has a formula, or lacks an exact number:\n%.300s", file)
	}
	tab.Follow("Next")
	tab.Expect("51–63 of 63")
	// Unlike a keyboard, chromedp types the slash although the page has taken it.
	tab.Run(chromedp.KeyEvent("/" + kb.Backspace + "THING-5"))
	tab.Expect("1–11 of 11")
	tab.Follow("Size")
	if first := tab.Text(".rows tbody tr:first-child"); !strings.HasPrefix(first, "thing-5\t9,223,372,036,854,775,800") {
		t.Errorf("the largest of the filtered rows is %q", first)
	}
}

func TestAChangeIsAskedForAndMadeOnce(t *testing.T) {
	s, tab := newFrameSite(t)
	tab.Visit("add")
	tab.Fill("count", "1,5", "secret", "hunter2", "notes", "\nit's")
	if status := tab.Follow("Continue"); status != http.StatusBadRequest {
		t.Errorf("a wrong number has the status %d", status)
	}
	tab.Expect(`count is "1,5"`)
	tab.ExpectNot("hunter2")
	tab.Audit("frame-form")
	tab.Fill("count", " 1,000", "secret", "hunter2")
	tab.Follow("Continue")
	tab.Expect(`troupe add $'\nit\047s' -b host:1`)
	tab.ExpectNot("hunter2")
	tab.Audit("frame-question")
	if s.changes.Load() != 0 {
		t.Fatal("the question has made the change")
	}
	tab.Call(nil, `async () => { await fetch("add", { method: "POST", body: new URLSearchParams(new FormData(document.querySelector(".question"))) }) }`)
	tab.Run(chromedp.Focus(chromedp.CSS("#confirm")))
	tab.Navigate(chromedp.KeyEvent(kb.Enter))
	tab.Expect("They are added.", "1,000 changes")
}

func TestAPageRefreshesAndReportsASilentNode(t *testing.T) {
	t.Parallel()
	s, tab := newFrameSite(t)
	tab.Visit("")
	s.changes.Add(7)
	tab.Expect("7 changes")
	s.Close()
	tab.Expect("has not answered since", "7 changes")
}
