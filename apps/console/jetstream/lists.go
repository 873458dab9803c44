package jetstream

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// refreshInterval is that of the pages with counters.
const refreshInterval = 5 * time.Second

// probedMax bounds the streams that are requested one by one.
const probedMax = 200

// listPage returns a page with tabs, and the streams by name.
func listPage(c client) (*web.Page, list[*stream], error) {
	page := &web.Page{Title: "JetStream", Refresh: refreshInterval,
		Tabs: []web.Link{{Text: "Streams", URL: web.URL("jetstream")}, bucketsLink()}}
	l, err := loadList[*stream](c, "STREAM.LIST")
	if web.IsForbidden(err) {
		page.Refresh = 0 // each refusal is a line of the audit log
		page.Lead = fmt.Sprintf("These are the streams of your first %d topics. The whole list needs DESCRIBE on all topics.", probedMax)
		l, err = probeStreams(c), nil
	}
	page.Add(l.gaps("stream")...)
	l.items = slices.DeleteFunc(l.items, func(s *stream) bool { return s == nil })
	slices.SortFunc(l.items, func(a, b *stream) int { return cmp.Compare(a.Config.Name, b.Config.Name) })
	return page, l, err
}

// probeStreams finds the streams of a user who may not list them, among the user's topics.
func probeStreams(c client) (l list[*stream]) {
	topics := c.topics()
	slices.SortFunc(topics, func(a, b topic) int { return cmp.Compare(a.name, b.name) })
	var mu sync.Mutex
	probe := func(name string) bool {
		s, err := c.stream(name)
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			l.items = append(l.items, s)
		} else if !errors.Is(err, errNotFound) && !web.IsForbidden(err) {
			l.missing = append(l.missing, name)
		}
		return !errors.Is(err, errNotFound) && c.Context().Err() == nil
	}
	group := panics.Group{Limit: 4 * parallelRequests}
	for _, t := range topics[:min(len(topics), probedMax)] {
		group.Go(func() {
			name := strings.ReplaceAll(t.name, ".", "%2E")
			if t.partitions == 1 {
				probe(name)
				return
			}
			for partition := range t.partitions {
				if !probe(fmt.Sprint(name, ":", partition)) {
					break
				}
			}
		})
	}
	group.Wait()
	return l
}

type streamColumn = web.Column[*stream]

func sizeColumn() streamColumn {
	return streamColumn{Name: "Size", Numeric: true, Cell: func(s *stream) web.Cell { return web.Bytes(s.State.Bytes) }}
}

// timeCell shows a time unless it is unset.
func timeCell(t time.Time) web.Cell {
	if t.Unix() <= 0 {
		return web.None()
	}
	return web.Time(t)
}

func streamsPage(c client) (*web.Page, error) {
	page, l, err := listPage(c)
	if err != nil {
		return nil, err
	}
	streams := slices.DeleteFunc(l.items, func(s *stream) bool {
		bucket, _ := s.bucket()
		return bucket != ""
	})
	table := web.NewTable(c.Request, "streams", streams,
		streamColumn{Name: "Stream", Cell: func(s *stream) web.Cell {
			return web.Name(s.Config.Name, streamURL(s.Config.Name))
		}},
		streamColumn{Name: "Subjects", Minor: true, Searched: true, Cell: func(s *stream) web.Cell {
			return web.Text(s.Config.inputs())
		}},
		streamColumn{Name: "Messages", Numeric: true, Cell: func(s *stream) web.Cell {
			return web.Count(s.State.Messages)
		}},
		sizeColumn(),
		streamColumn{Name: "Consumers", Numeric: true, Minor: true, Cell: func(s *stream) web.Cell {
			return web.Count(s.State.Consumers)
		}},
		streamColumn{Name: "Last message", Minor: true, Cell: func(s *stream) web.Cell {
			return timeCell(s.State.LastTime)
		}})
	table.IsPartial = len(l.missing) > 0
	page.Add(table)
	if len(streams) == 0 && !table.IsPartial {
		page.Add(web.Commands("Create a stream", c.command("stream add", []string{"events"}, "--subjects", "events.>", "--defaults")))
	}
	return page, nil
}

// inputs names where the messages of a stream come from.
func (c streamConfig) inputs() string {
	if c.Mirror != nil {
		return "mirror of " + c.Mirror.Name
	}
	all := slices.Clone(c.Subjects)
	for _, s := range c.Sources {
		all = append(all, "copies of "+s.Name)
	}
	return text.List(all)
}

func bucketsPage(c client) (*web.Page, error) {
	page, l, err := listPage(c)
	if err != nil {
		return nil, err
	}
	streams := slices.DeleteFunc(l.items, func(s *stream) bool {
		bucket, _ := s.bucket()
		return bucket == ""
	})
	hasKeys := func(s *stream) bool { return strings.HasPrefix(s.Config.Name, keysPrefix) }
	table := web.NewTable(c.Request, "buckets", streams,
		streamColumn{Name: "Bucket", Cell: func(s *stream) web.Cell { return web.Name(s.bucket()) }},
		streamColumn{Name: "Kind", Searched: true, Cell: func(s *stream) web.Cell {
			if hasKeys(s) {
				return web.Badge("key-value", web.Neutral)
			}
			return web.Badge("objects", web.Neutral)
		}},
		streamColumn{Name: "Keys", Numeric: true, Minor: true, Cell: func(s *stream) web.Cell {
			if hasKeys(s) {
				return web.Count(s.State.SubjectCount)
			}
			return web.None()
		}},
		sizeColumn(),
		streamColumn{Name: "Last change", Minor: true, Cell: func(s *stream) web.Cell {
			return timeCell(s.State.LastTime)
		}})
	table.IsPartial = len(l.missing) > 0
	page.Add(table)
	if len(streams) == 0 && !table.IsPartial {
		page.Add(web.Commands("Create a bucket", c.command("kv add", []string{"settings"}, "--history", "5")))
	}
	return page, nil
}
