package jetstream

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

type entryColumn = web.Column[*entry]

// keyPrefix begins the subject of each key. A mirror has the subjects of its origin.
func (s *stream) keyPrefix() string {
	name := s.Config.Name
	if s.Config.Mirror != nil {
		name = s.Config.Mirror.Name
	}
	return "$KV." + strings.TrimPrefix(name, keysPrefix) + "."
}

func (s *stream) isWritable(t topic) bool {
	return s.Config.Mirror == nil && !s.Config.Sealed && t.allows(kmsg.ACLOperationWrite)
}

// bucketFrame returns the page of a bucket without its content.
func (s *stream) bucketFrame(t topic) *web.Page {
	name, _ := s.bucket()
	page := &web.Page{Title: name, Parents: []web.Link{streamsLink(), bucketsLink()}, Lead: s.Config.Description,
		Actions: []web.Link{{Text: "Stream", URL: streamURL(s.Config.Name)}}}
	if t.allows(kmsg.ACLOperationDelete) {
		page.Actions = append(page.Actions, web.Link{Text: "Delete bucket", URL: web.URL("delete-stream", "name", s.Config.Name), Tone: web.Bad})
	}
	return page
}

func bucketPage(c client) (*web.Page, error) {
	bucket := c.Value("name")
	s, err := c.stream(keysPrefix + bucket)
	if err != nil {
		return nil, err
	}
	t := c.topicOf(s.Config.Name)
	page := s.bucketFrame(t)
	if s.isWritable(t) {
		page.Actions = append(page.Actions, web.Link{Text: "Put key", URL: web.URL("put-key", "bucket", bucket), Tone: web.Info})
	}
	page.Add(web.Stats{{Label: "Keys", Value: text.Count(s.State.SubjectCount), Note: "with deleted ones"},
		{Label: "Size", Value: text.Bytes(s.State.Bytes)},
		{Label: "History", Value: limit(s.Config.MaxPerSubject, web.Count).Text, Note: "revisions of each key"},
		{Label: "Value TTL", Value: limit(s.Config.MaxAge, web.Duration).Text}})
	pattern := cmp.Or(c.Typed("match"), ">")
	listed, parts, err := c.subjects(s.Config.Name, s.keyPrefix()+pattern)
	if !isFilter(pattern) {
		err = web.Invalid("%.100q is not a valid key or pattern. Enter one such as eu.17, *.17 or eu.>.", pattern)
	}
	if len(parts) > 0 || pattern != ">" {
		page.Add(&web.Form{IsQuery: true, Fields: []web.Field{web.Hidden("name", bucket),
			{Name: "match", Label: "Search all keys", Value: c.Value("match"), Example: "eu.17, *.17 or eu.>"}}})
	}
	if err != nil {
		page.Add(web.Problem("The keys cannot be read", err))
		return page, nil
	}
	var entries []*entry
	for _, subject := range slices.Sorted(maps.Keys(listed.State.Subjects)) {
		entries = append(entries, newEntry(strings.TrimPrefix(subject, s.keyPrefix()), subject))
	}
	table := web.NewTable(c.Request, "keys", entries,
		entryColumn{Name: "Key", Cell: func(e *entry) web.Cell {
			return web.Name(e.name, keyURL("bucket-key", bucket, e.name))
		}},
		entryColumn{Name: "Value", Unsorted: true, Cell: func(e *entry) web.Cell { return e.value }},
		entryColumn{Name: "Size", Unsorted: true, Numeric: true, Minor: true, Cell: func(e *entry) web.Cell {
			return e.size
		}},
		entryColumn{Name: "Revision", Unsorted: true, Numeric: true, Minor: true, Cell: func(e *entry) web.Cell {
			return e.rev
		}},
		entryColumn{Name: "Changed", Unsorted: true, Minor: true, Cell: func(e *entry) web.Cell { return e.time }})
	c.loadShown(s.Config.Name, table, entries, (*entry).fill)
	page.Add(append(parts, table)...)
	return page, nil
}

func objectsPage(c client) (*web.Page, error) {
	s, err := c.stream(objectsPrefix + c.Value("name"))
	if err != nil {
		return nil, err
	}
	page := s.bucketFrame(c.topicOf(s.Config.Name))
	prefix := "$O." + c.Value("name") + ".M."
	listed, parts, err := c.subjects(s.Config.Name, prefix+">")
	if err != nil {
		page.Add(web.Problem("The objects cannot be read", err))
		return page, nil
	}
	var entries []*entry
	for subject := range listed.State.Subjects {
		encoded := strings.TrimPrefix(subject, prefix)
		name, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(encoded, "="))
		if err != nil {
			name = []byte(encoded)
		}
		entries = append(entries, newEntry(string(name), subject))
	}
	slices.SortFunc(entries, func(a, b *entry) int { return cmp.Compare(a.name, b.name) })
	table := web.NewTable(c.Request, "objects", entries,
		entryColumn{Name: "Object", Cell: func(e *entry) web.Cell { return web.Name(e.name, "") }},
		entryColumn{Name: "About", Unsorted: true, Cell: func(e *entry) web.Cell { return e.value }},
		entryColumn{Name: "Size", Unsorted: true, Numeric: true, Cell: func(e *entry) web.Cell { return e.size }},
		entryColumn{Name: "Changed", Unsorted: true, Minor: true, Cell: func(e *entry) web.Cell { return e.time }})
	c.loadShown(s.Config.Name, table, entries, (*entry).fillObject)
	page.Add(web.Stats{{Label: "Objects", Value: text.Count(max(listed.Total, int64(len(entries)))), Note: "with deleted ones"},
		{Label: "Size", Value: text.Bytes(s.State.Bytes)}, {Label: "Object TTL", Value: limit(s.Config.MaxAge, web.Duration).Text}})
	page.Add(append(parts, table)...)
	page.Add(web.Commands("Download an object", c.command("object get", []string{c.Value("name"), "NAME"})))
	return page, nil
}

// fillObject takes the message that describes an object.
func (e *entry) fillObject(m message) {
	var object struct {
		Description string
		Size        int64
		Deleted     bool
		Options     struct {
			Link *struct{ Bucket, Name string }
		}
	}
	e.time = web.Time(m.Time)
	switch err := json.Unmarshal(m.Data, &object); {
	case err != nil:
		e.value = web.Badge("unreadable", web.Bad)
	case object.Deleted:
		e.value = web.Badge("deleted", web.Neutral)
	case object.Options.Link != nil:
		e.value = web.Text(text.Clip("link to "+object.Options.Link.Bucket+"/"+object.Options.Link.Name, excerptBytes))
	default:
		e.value = web.Text(text.Clip(object.Description, excerptBytes))
		e.size = web.Bytes(object.Size)
	}
}
