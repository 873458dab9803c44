package records

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/apps/console/records/read"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// A page is sent after these times with the rows so far, and events add the rest.
const (
	listPatience   = 2 * time.Second
	searchPatience = 300 * time.Millisecond
)

const maskedLead = "Parts of this data are masked, also in searches, exports and downloads. A value that cannot be decoded is masked as a whole."

const reservedLead = "Values are masked because this topic is internal or may belong to Kafka Connect. " +
	"If only its name suggests that, an administrator can set connect-topics in the console's configuration."

// listView is what the template of a list gets.
type listView struct {
	Columns         []column
	Rows            []row
	Notices, Footer web.Block
	// Events is the address of the events that add rows; empty: the list is complete.
	Events     string
	IsReversed bool
	IsLive     bool
}

func (s *section) list(r *web.Request) (*web.Page, error) {
	page := web.TopicPage(r.Value("topic"))
	page.Scripts = []string{"records.js"}
	page.Add(queryForm(r))
	v, err := s.open(r, r.Value("uncommitted") != "")
	if err == nil {
		defer v.Close()
		err = v.fill(page)
	}
	if err == nil {
		return page, nil
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) || r.Context().Err() != nil || r.Value("topic") == "" {
		return nil, explain(err)
	}
	notice := problem(err)
	page.Status = http.StatusBadRequest
	switch {
	case web.IsForbidden(err):
		page.Status = http.StatusForbidden
		page.Blocks = nil
	case web.StatusOf(explain(err)) == http.StatusTooManyRequests:
		page.Status = http.StatusTooManyRequests
	case errors.Is(err, read.ErrRecreated), errors.Is(err, read.ErrCursor):
		notice.Links = []web.Link{{Text: "Show the first page", URL: address(r, "records")}}
	}
	page.Add(notice)
	return page, nil
}

// fill adds the actions and the list to a page.
func (v *selection) fill(page *web.Page) error {
	if v.MayWrite {
		page.Actions = []web.Link{{Text: "Produce", URL: web.URL("produce", "topic", v.Topic.Topic), Tone: web.Info}}
	}
	if v.masker.IsReserved() {
		page.Lead = reservedLead
	} else if v.masker.CoversTopic() {
		page.Lead = maskedLead
	}
	p, err := v.newPager()
	if err != nil {
		return err
	}
	list := listView{Columns: v.columns, IsReversed: p.isReversed(), IsLive: v.isLive()}
	patience := listPatience
	if v.isFiltered {
		patience = searchPatience
	}
	for began := time.Now(); !p.scan.IsDone() && time.Since(began) < patience; {
		rows, err := p.step()
		if err != nil {
			return err
		}
		list.Rows = append(list.Rows, rows...)
	}
	if list.IsReversed {
		slices.Reverse(list.Rows)
	}
	if list.IsLive {
		list.Events = address(v.r, "records-tail", "live", "on", "after", p.origin.String())
	} else if !p.scan.IsDone() {
		list.Events = p.resumeAddress()
	}
	if deleted := v.Deleted(p.origin); deleted > 0 && v.r.Value("after") != "" {
		page.Add(web.Notice{Tone: web.Neutral, Text: text.Plural(deleted, "record") + " after the position in this URL no longer exist."})
	}
	list.Notices = v.notices()
	list.Footer = p.footer(!p.scan.IsDone())
	page.Actions = append(redriveLinks(v.Topic.Topic, list.Rows), page.Actions...)
	page.Add(web.Custom{Template: "records-list", Data: list})
	return nil
}

// redriveLinks returns a button for each of the first groups whose dead letters are among the rows.
func redriveLinks(topic string, rows []row) (links []web.Link) {
	var groups []string
	for _, r := range rows {
		if r.group != "" && len(groups) < 3 && !slices.Contains(groups, r.group) {
			groups = append(groups, r.group)
			query := []string{"group", r.group, "topic", topic}
			if r.isOfQueue {
				query = append(query, "of", "queue")
			}
			label := "Redrive for " + text.Clip(r.group, 40)
			links = append(links, web.Link{Text: label, URL: web.URL("redrive", query...)})
		}
	}
	if len(links) == 0 && strings.HasSuffix(topic, ".dead-letters") {
		links = append(links, web.Link{Text: "Redrive", URL: web.URL("redrive", "topic", topic)})
	}
	return links
}

// queryView is what the template of the form above a list gets.
type queryView struct {
	Main, More []web.Field
	// HasMore is set if one of the fields in More has a value.
	HasMore  bool
	Examples []string
}

func queryForm(r *web.Request) web.Block {
	q := queryView{Main: []web.Field{
		{Name: "text", Label: "Text", Example: "In key, value or headers"},
		{Name: "key", Label: "Key", Example: "The whole key", Short: true},
		{Name: "partition", Label: "Partitions", Example: "All", Short: true},
		{Name: "order", Label: "Order", Kind: web.Choice, Short: true,
			Options: []web.Option{{Label: "Newest first"}, {Value: "oldest", Label: "Oldest first"}}},
		{Name: "from", Label: "From", Example: "Offset or time", Short: true},
		web.Hidden("topic", ""), // the name of a topic has no line ends
	}, More: []web.Field{
		{Name: "filter", Label: "Filter in CEL", Example: "value.total > 100"},
		{Name: "columns", Label: "Columns", Example: "status, items[0].sku, key.id, headers.source"},
		{Name: "keys", Label: "Decode keys as", Kind: web.Choice, Options: formatOptions(), Short: true},
		{Name: "values", Label: "Decode values as", Kind: web.Choice, Options: formatOptions(), Short: true},
		{Name: "uncommitted", Label: "Uncommitted and aborted records too", Kind: web.Checkbox},
	}, Examples: []string{`value.total > 100 && value.status == "paid"`, `value.items.exists(i, i.price >= 50)`, `key.startsWith("eu-")`,
		`"trace" in headers`, `value == null`, `valueAsText.matches("(?i)time.?out")`, `timestamp > timestamp("2026-11-20T12:00:00Z")`}}
	for i := range q.Main {
		q.Main[i].Value = r.Value(q.Main[i].Name)
	}
	for i := range q.More {
		q.More[i].Value = r.Value(q.More[i].Name)
		q.HasMore = q.HasMore || q.More[i].Value != ""
	}
	return web.Custom{Template: "records-query", Data: q}
}
