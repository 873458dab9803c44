package web

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

func TestNoCellBeginsAFormula(t *testing.T) {
	for given, want := range map[string]string{
		"plain-1=2": "plain-1=2", "=1": "'=1", " \t@x": " \t'@x", "\x00+1": "\x00'+1", `a;"=1`: `a;"'=1`, "a\n-1": "a\n'-1", "＝1": "'＝1",
		"-5": "-5", "-1.5e3": "-1.5e3", "-5+A1": "'-5+A1",
	} {
		if got := CSVText(given); got != want {
			t.Errorf("%q becomes %q, want %q", given, got, want)
		}
	}
}

// counter is a site with one action, which counts.
type counter struct {
	site    *Site
	changes int
}

func newCounter() *counter {
	c := &counter{}
	do := func(*Request) (Done, error) {
		c.changes++
		return Done{}, nil
	}
	plan := func(*Request) (*Change, error) { return &Change{Do: do}, nil }
	c.site = NewSite(Section{Actions: map[string]Action{"count": {Plan: plan}}})
	return c
}

func (c *counter) send(principal, method, query, form string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "/count?"+query, strings.NewReader(form))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	c.site.Serve(w, r, &User{Principal: principal})
	return w
}

// ask returns the form that confirms a new question.
func (c *counter) ask(principal string) string {
	page := c.send(principal, http.MethodGet, "", "").Body.String()
	return url.Values{confirmKey: regexp.MustCompile(`name="confirm" value="(\w+)"`).FindStringSubmatch(page)[1:]}.Encode()
}

func TestOnlyAPostOfTheSameUserConfirms(t *testing.T) {
	c := newCounter()
	form := c.ask("User:ann")
	c.send("User:ann", http.MethodGet, form, "")
	c.send("User:ann", http.MethodPost, form, "")
	if w := c.send("User:bob", http.MethodPost, "", form); w.Code != http.StatusGone || c.changes != 0 {
		t.Fatalf("status %d after %d changes, want none", w.Code, c.changes)
	}
	if w := c.send("User:ann", http.MethodPost, "", form); w.Code != http.StatusSeeOther || c.changes != 1 {
		t.Errorf("status %d after %d changes, want one", w.Code, c.changes)
	}
}

func TestAFloodOfQuestionsIsBoundedAndHarmsNobodyElse(t *testing.T) {
	c := newCounter()
	form := c.ask("User:ann")
	for range 2 * changesBytesMax / changeBytesMin {
		c.ask("User:bob")
	}
	c.send("User:ann", http.MethodPost, "", form)
	if kept := len(c.site.changes.all); c.changes != 1 || kept > changesBytesMax/changeBytesMin {
		t.Errorf("%d changes were made, and %d are kept", c.changes, kept)
	}
}

func TestALargeFormIsRefused(t *testing.T) {
	w := newCounter().send("User:ann", http.MethodPost, "", "a="+strings.Repeat("x", BodyMax))
	if w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), "larger than 4 MiB") {
		t.Errorf("status %d:\n%s", w.Code, w.Body)
	}
}

func TestALabelChangesOnlyThePage(t *testing.T) {
	r := &Request{HTTP: httptest.NewRequest("GET", "/", nil)}
	table := NewTable(r, "topics", []string{"a"},
		Column[string]{Name: "Topic", Label: "Log", Unsorted: true, Cell: Text})
	w := httptest.NewRecorder()
	err := exportTable(w, &Page{Blocks: []Block{table}}, "topics")
	if err != nil || w.Body.String() != "\ufeffTopic\na\n" || table.heads[0].Title != "Log" {
		t.Errorf("the page has %q, and the file %q: %v", table.heads[0].Title, w.Body, err)
	}
}
