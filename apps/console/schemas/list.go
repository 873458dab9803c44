package schemas

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/schemas/format"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

// row is a subject in the list. latest has no text.
type row struct {
	subject       string
	latest        version
	compatibility setting
}

func typeName(t format.Type) string {
	switch t {
	case format.Avro:
		return "Avro"
	case format.JSON:
		return "JSON Schema"
	case format.Protobuf:
		return "Protobuf"
	}
	return string(t)
}

// listPage loads details only for the rows that it shows: the registry has no list of settings, and
// its list of schemas has all their texts.
func listPage(r registry) (*web.Page, error) {
	var subjects []string
	if err := r.get("/subjects", &subjects); err != nil {
		return nil, err
	}
	slices.SortFunc(subjects, func(a, b string) int {
		return cmp.Or(cmp.Compare(rest.ContextOf(a), rest.ContextOf(b)), cmp.Compare(a, b))
	})
	rows := make([]*row, len(subjects))
	for i, subject := range subjects {
		rows[i] = &row{subject: subject}
	}
	if sorted := strings.TrimPrefix(r.Value("subjects.sort"), "-"); sorted == "type" || sorted == "version" || r.Value("export") != "" {
		r.loadLatest(rows)
	}
	table := subjectsTable(r, rows)
	var shown []*row
	for _, i := range table.Shown() {
		shown = append(shown, rows[i])
	}
	page := &web.Page{Title: "Schemas", Actions: []web.Link{{Text: "Register schema", URL: web.URL("register-schema"), Tone: web.Info}}}
	if err := r.loadDetails(shown); err != nil && r.Value("export") != "" {
		return nil, err
	} else if err != nil {
		page.Add(web.Problem("Some details are missing", err))
	}
	page.Add(table)
	return page, nil
}

func subjectsTable(r registry, rows []*row) *web.Table {
	topics := r.topics()
	type column = web.Column[*row]
	table := web.NewTable(r.Request, "subjects", rows,
		column{Name: "Subject", Cell: func(s *row) web.Cell { return web.Name(s.subject, web.SubjectURL(s.subject)) }},
		column{Name: "Type", Cell: func(s *row) web.Cell {
			if s.latest.Number == 0 {
				return web.None()
			}
			return web.Badge(typeName(s.latest.Type), web.Neutral)
		}},
		column{Name: "Version", Numeric: true, Cell: func(s *row) web.Cell {
			if s.latest.Number == 0 {
				return web.None()
			}
			return web.ID(s.latest.Number)
		}},
		column{Name: "Compatibility", Minor: true, Unsorted: true, Cell: func(s *row) web.Cell {
			if s.compatibility.origin == fromSubject {
				return web.Text(string(s.compatibility.Level))
			}
			return web.Muted(cmp.Or(string(s.compatibility.Level), "–"))
		}},
		column{Name: "Topic", Minor: true, Cell: func(s *row) web.Cell { return topics.cellFor(s.subject) }})
	table.Empty = "There are no subjects that you may read. A topic's subjects are named TOPIC-value and TOPIC-key."
	return table
}

// loadLatest gets the latest versions with one request. Some registries lack its route, or cut the
// response short.
func (r registry) loadLatest(rows []*row) {
	var all []struct {
		Subject    string
		Version    int
		SchemaType format.Type
	}
	_ = r.get("/schemas", &all, sr.LatestOnly, sr.SubjectPrefix(":*:")) // loadDetails gets the rest
	latest := map[string]version{}
	for _, v := range all {
		if v.Version > latest[v.Subject].Number {
			latest[v.Subject] = version{Number: v.Version, Type: cmp.Or(v.SchemaType, format.Avro)}
		}
	}
	for _, s := range rows {
		s.latest = latest[s.subject]
	}
}

// loadDetails gets what rows lack. A subject that is deleted or forbidden by now is no error.
func (r registry) loadDetails(rows []*row) error {
	group, errs := panics.Group{Limit: parallelRequests}, make([]error, len(rows))
	var inherited sync.Map // by context
	for i, s := range rows {
		group.Go(func() {
			if checkSubject(s.subject) != nil {
				return
			}
			var err error
			if s.latest.Number == 0 {
				s.latest, err = r.version(s.subject, 0)
				s.latest.Text = ""
			}
			if err == nil {
				s.compatibility, err = r.ownSetting("/config", s.subject, fromSubject)
			}
			if err == nil && s.compatibility.origin == "" {
				load, _ := inherited.LoadOrStore(rest.ContextOf(s.subject),
					sync.OnceValues(func() (setting, error) { return r.inherited("/config", s.subject) }))
				s.compatibility, err = load.(func() (setting, error))()
			}
			if !isNotFound(err) && !web.IsForbidden(err) {
				errs[i] = err
			}
		})
	}
	group.Wait()
	return cmp.Or(errs...)
}

// topicSet has the topics that the user can see.
type topicSet map[string]bool

// topics returns some topics or else all; none if no broker answers soon.
func (r registry) topics(wanted ...kmsg.MetadataRequestTopic) topicSet {
	ctx, cancel := context.WithTimeout(r.Context(), 3*time.Second)
	defer cancel()
	answer, err := (&kmsg.MetadataRequest{Topics: wanted}).RequestWith(ctx, anynode.Of(r.User.Kafka))
	if err != nil {
		return nil
	}
	set := topicSet{}
	for _, t := range answer.Topics {
		if t.Topic != nil && len(t.Partitions) > 0 {
			set[*t.Topic] = true
		}
	}
	return set
}

// topicOf returns the topic after which serializers would name a subject: they append a hyphen and
// "key", "value" or the name of a record.
func topicOf(subject string) string {
	subject = strings.TrimPrefix(subject, rest.ContextOf(subject))
	return subject[:max(0, strings.LastIndexByte(subject, '-'))]
}

func (s topicSet) cellFor(subject string) web.Cell {
	if topic := topicOf(subject); s[topic] {
		return web.Name(topic, web.TopicURL(topic))
	}
	return web.None()
}
