package jetstream

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
)

// limit shows a limit, which is absent unless it is positive.
func limit[N text.Integer](n N, show func(N) web.Cell) web.Cell {
	if n <= 0 {
		return web.Muted("no limit")
	}
	return show(n)
}

func streamPage(c client) (*web.Page, error) {
	s, err := c.stream(c.Value("name"))
	if err != nil {
		return nil, err
	}
	t := c.topicOf(s.Config.Name)
	page := &web.Page{Title: s.Config.Name, Parents: []web.Link{streamsLink()}, Lead: s.Config.Description, Refresh: refreshInterval,
		Actions: s.buttons(t)}
	if s.Config.Sealed {
		page.Badges = append(page.Badges, web.Badge("sealed", web.Warning))
	}
	sequences := ""
	if s.State.Messages > 0 {
		sequences = "sequences " + text.Count(s.State.First) + " to " + text.Count(s.State.Last)
	}
	page.Add(web.Stats{{Label: "Messages", Value: text.Count(s.State.Messages), Note: sequences},
		{Label: "Size", Value: text.Bytes(s.State.Bytes)}, {Label: "Subjects in use", Value: text.Count(s.State.SubjectCount)},
		{Label: "Consumers", Value: text.Count(s.State.Consumers)}})
	if !t.allows(kmsg.ACLOperationRead) {
		page.Add(web.Notice{Text: "To see the consumers, you need READ on the topic."})
	} else if consumers, err := loadList[consumer](c, "CONSUMER.LIST", s.Config.Name); err != nil {
		page.Add(web.Problem("The consumers cannot be read", err))
	} else {
		page.Add(consumers.gaps("consumer")...)
		table := consumersTable(c, consumers.items)
		table.IsPartial = len(consumers.missing) > 0
		page.Add(table)
	}
	if s.Mirror != nil {
		page.Add(sourcesTable(c, []source{*s.Mirror}).Titled("Mirror of"))
	} else if len(s.Sources) > 0 {
		page.Add(sourcesTable(c, s.Sources).Titled("Sources"))
	}
	page.Add(web.Row{s.facts(t), s.Config.limits()})
	return page, nil
}

func (s *stream) buttons(t topic) (links []web.Link) {
	bucket, url := s.bucket()
	if bucket != "" {
		links = append(links, web.Link{Text: "Bucket", URL: url})
	}
	if t.name != "" && t.allows(kmsg.ACLOperationRead) {
		links = append(links, web.Link{Text: "Records", URL: web.RecordsURL(t.name)})
	}
	if bucket != "" || !t.allows(kmsg.ACLOperationDelete) {
		return links
	}
	if !s.Config.Sealed && !s.Config.DenyPurge {
		links = append(links, web.Link{Text: "Purge", URL: web.URL("purge-stream", "name", s.Config.Name), Tone: web.Bad})
	}
	if t.partitions <= 1 {
		links = append(links, web.Link{Text: "Delete stream", URL: web.URL("delete-stream", "name", s.Config.Name), Tone: web.Bad})
	}
	return links
}

func (s *stream) facts(t topic) web.Facts {
	facts := web.Facts{Title: "Stream"}
	facts.Add("Subjects", web.Text(cmp.Or(strings.Join(s.Config.Subjects, ", "), "none")))
	if t.name != "" {
		facts.Add("Topic", web.Name(t.name, web.TopicURL(t.name)))
	}
	facts.Add("Storage", web.Text(s.Config.Storage+", "+text.Plural(s.Config.Replicas, "replica")))
	if s.Cluster.Leader != "" {
		facts.Add("Leader", web.Text(s.Cluster.Leader))
	}
	var followers []web.Cell
	for _, r := range s.Cluster.Replicas {
		switch {
		case r.Offline:
			followers = append(followers, web.Badge(r.Name+" offline", web.Bad))
		case !r.Current:
			followers = append(followers, web.Badge(r.Name+" lagging", web.Warning))
		default:
			followers = append(followers, web.Badge(r.Name+" in sync", web.Good))
		}
	}
	if len(followers) > 0 {
		facts.Add("Followers", web.Cells(followers...))
	}
	facts.Add("Created", timeCell(s.Created))
	facts.Add("Last message", timeCell(s.State.LastTime))
	return facts
}

func (c streamConfig) limits() web.Facts {
	return web.Facts{Title: "Limits", Items: []web.Fact{
		{Label: "Retention", Value: web.Text(c.Retention)},
		{Label: "Discard policy", Value: web.Text("discards " + c.Discard + " messages")},
		{Label: "Age", Value: limit(c.MaxAge, web.Duration)},
		{Label: "Size", Value: limit(c.MaxBytes, web.Bytes)},
		{Label: "Messages", Value: limit(c.MaxMessages, web.Count)},
		{Label: "Messages per subject", Value: limit(c.MaxPerSubject, web.Count)},
		{Label: "Message size", Value: limit(c.MaxMessageSize, web.Bytes)},
		{Label: "Duplicate window", Value: web.Duration(c.DuplicateWindow)}}}
}

func sourcesTable(c client, sources []source) *web.Table {
	type column = web.Column[source]
	return web.NewTable(c.Request, "sources", sources,
		column{Name: "Stream", Cell: func(s source) web.Cell {
			return web.Name(s.Name, streamURL(s.Name)).WithNote(s.Filter)
		}},
		column{Name: "State", Cell: func(s source) web.Cell {
			if s.Error.Description != "" {
				return web.Badge("waits", web.Bad).WithNote(s.Error.Description)
			}
			return web.Badge("copies", web.Good)
		}},
		column{Name: "Lag", Numeric: true, Cell: func(s source) web.Cell { return web.Count(s.Lag) }})
}

func (k consumer) url(path string) string { return web.URL(path, "stream", k.Stream, "name", k.Name) }

func (k consumer) filters() string {
	return cmp.Or(k.Config.Filter, strings.Join(k.Config.Filters, ", "), "all subjects")
}

// state is what a consumer does. A pull consumer has no request waiting while its client works.
func (k consumer) state() web.Cell {
	const recently = time.Minute
	switch {
	case k.Paused:
		return web.Badge("paused", web.Warning)
	case k.Config.MaxAckPending > 0 && k.Unacknowledged >= k.Config.MaxAckPending:
		return web.Badge("waits for acknowledgements", web.Warning)
	case k.PushBound || k.Waiting > 0 || time.Since(k.Delivered.Time) < recently:
		return web.Badge("active", web.Good)
	}
	return web.Badge("idle", web.Neutral)
}

func consumersTable(c client, consumers []consumer) *web.Table {
	slices.SortFunc(consumers, func(a, b consumer) int { return cmp.Compare(a.Name, b.Name) })
	type column = web.Column[consumer]
	return web.NewTable(c.Request, "consumers", consumers,
		column{Name: "Consumer", Cell: func(k consumer) web.Cell { return web.Name(k.Name, k.url("consumer")) }},
		column{Name: "State", Searched: true, Cell: consumer.state},
		column{Name: "Filter subjects", Minor: true, Searched: true,
			Cell: func(k consumer) web.Cell { return web.Text(k.filters()) }},
		column{Name: "Pending", Numeric: true, Cell: func(k consumer) web.Cell { return web.Count(k.Pending) }},
		column{Name: "Unacknowledged", Numeric: true, Minor: true, Cell: func(k consumer) web.Cell {
			return web.Count(k.Unacknowledged)
		}},
		column{Name: "Redelivered", Numeric: true, Minor: true, Cell: func(k consumer) web.Cell {
			return web.Count(k.Redelivered)
		}},
	).Titled("Consumers")
}

// consumerPage offers all buttons: the right to see a consumer is the right to change it.
func consumerPage(c client) (*web.Page, error) {
	k, err := c.addressedConsumer()
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: k.Name, Parents: []web.Link{streamsLink(), {Text: k.Stream, URL: streamURL(k.Stream)}},
		Lead: k.Config.Description, Badges: []web.Cell{k.state()}, Refresh: refreshInterval,
		Actions: []web.Link{{Text: "Pause", URL: k.url("pause-consumer")},
			{Text: "Delete consumer", URL: k.url("delete-consumer"), Tone: web.Bad}}}
	progress := web.Facts{Title: "Progress", Items: []web.Fact{
		{Label: "Delivered up to sequence", Value: web.Count(k.Delivered.Sequence)}, {Label: "Last delivery", Value: timeCell(k.Delivered.Time)},
		{Label: "Acknowledged up to sequence", Value: web.Count(k.AckFloor.Sequence)},
		{Label: "Last acknowledgement", Value: timeCell(k.AckFloor.Time)}, {Label: "Created", Value: timeCell(k.Created)}}}
	if k.Paused {
		page.Actions[0] = web.Link{Text: "Resume", URL: k.url("resume-consumer"), Tone: web.Info}
		progress.Items = append(progress.Items, web.Fact{Label: "Paused until", Value: timeCell(k.Config.PauseUntil)})
	}
	delivery := "pull"
	if k.Config.PushSubject != "" {
		delivery = "push to " + k.Config.PushSubject
	}
	page.Add(k.stats(), web.Row{progress, web.Facts{Title: "Settings", Items: []web.Fact{
		{Label: "Filter subjects", Value: web.Text(k.filters())},
		{Label: "Delivery", Value: web.Text(delivery)},
		{Label: "Deliver policy", Value: web.Text(k.Config.DeliverPolicy)},
		{Label: "Acknowledgement", Value: web.Text(k.Config.AckPolicy)},
		{Label: "Ack wait", Value: limit(k.Config.AckWait, web.Duration)},
		{Label: "Max deliveries", Value: limit(k.Config.MaxDeliver, web.Count)},
		{Label: "Unacknowledged messages", Value: limit(k.Config.MaxAckPending, web.Count)},
		{Label: "Inactive threshold", Value: limit(k.Config.Inactive, web.Duration)}}}})
	return page, nil
}

func (k consumer) stats() web.Stats {
	return web.Stats{{Label: "Pending", Value: text.Count(k.Pending), Note: "not delivered yet"},
		{Label: "Unacknowledged", Value: text.Count(k.Unacknowledged), Note: "delivered, and in work"},
		{Label: "Redelivered", Value: text.Count(k.Redelivered), Note: "delivered more than once"},
		{Label: "Waiting pulls", Value: text.Count(k.Waiting), Note: "requests of clients"}}
}
