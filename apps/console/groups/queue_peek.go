package groups

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/console/records/decode"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

const (
	// peekRecords is how many records the page shows, and peekBytes how much of a key or a value.
	peekRecords = 50
	peekBytes   = 120
)

// readPeek returns the options of the address.
func readPeek(r *web.Request) (o admin.PeekOptions, err error) {
	o = admin.PeekOptions{State: admin.RecordState(r.Value("state")), Count: peekRecords, ClipBytes: 2 * peekBytes}
	if o.State != "" && o.State != admin.RecordDead && !slices.ContainsFunc(queueStates, func(s queueState) bool { return s.state == o.State }) {
		return o, web.Invalid("%q is not a record state.", text.Clip(string(o.State), 40))
	}
	topic, number, hasPartition := strings.Cut(r.Typed("topic"), "/")
	o.Topic = topic
	if hasPartition {
		partition, err := strconv.ParseUint(number, 10, 31)
		if err != nil {
			return o, web.Invalid("Write a topic, or a partition such as jobs/3.")
		}
		o.Partitions = []int32{int32(partition)}
	}
	o.From, err = r.Number("from", 0, 0, math.MaxInt64)
	return o, err
}

func peekPage(r *web.Request) (*web.Page, error) {
	q, err := loadQueue(r)
	if err != nil {
		return nil, err
	}
	name := q.Name
	o, err := readPeek(r)
	if err != nil {
		return nil, err
	}
	if len(r.User.Masks) > 0 {
		o.ClipBytes = 0 // masking needs whole records
	}
	records, err := r.Admin().PeekQueue(r.Context(), name, o)
	if records == nil {
		return nil, queueError(name, err)
	}
	maskQueued(r, records)
	states := []web.Option{{Label: "Any"}}
	for _, s := range queueStates {
		states = append(states, web.Option{Value: string(s.state), Label: s.label})
	}
	page := queueFrame(name)
	page.Add(&web.Form{IsQuery: true, Submit: "Show", Fields: []web.Field{web.Hidden("name", name),
		{Name: "state", Label: "State", Kind: web.Choice, Value: string(o.State),
			Options: append(states, web.Option{Value: string(admin.RecordDead), Label: "Waiting to be dead-lettered"})},
		{Name: "topic", Label: "Topic or partition", Value: r.Value("topic"), Example: "jobs/3"},
		{Name: "from", Label: "From offset", Value: r.Value("from"), Example: "0"},
	}})
	if err != nil {
		page.Add(web.Problem("Some partitions are missing", err))
	}
	if at := slices.IndexFunc(records, func(r admin.QueuedRecord) bool { return r.Err != nil }); at >= 0 {
		page.Add(web.Problem("Keys and values are missing", records[at].Err))
	}
	table := q.peekTable(r, records)
	table.IsPartial = err != nil
	page.Add(table)
	return page, nil
}

// maskQueued replaces keys and values by what the user may see of them.
func maskQueued(r *web.Request, records []admin.QueuedRecord) {
	maskers := map[string]*decode.Masker{}
	for _, queued := range records {
		if queued.Record == nil {
			continue
		}
		if maskers[queued.Topic] == nil {
			maskers[queued.Topic] = decode.NewMasker(r.Context(), r.User, queued.Topic)
		}
		queued.Record.Key, queued.Record.Value = maskers[queued.Topic].Content(queued.Record)
	}
}

func (q queue) peekTable(r *web.Request, records []admin.QueuedRecord) *web.Table {
	number := func(of func(admin.QueuedRecord) int) func(admin.QueuedRecord) web.Cell {
		return func(r admin.QueuedRecord) web.Cell {
			if r.State == "" {
				return web.None()
			}
			return web.Count(of(r))
		}
	}
	content := func(of func(*kgo.Record) []byte) func(admin.QueuedRecord) web.Cell {
		return func(r admin.QueuedRecord) web.Cell {
			if r.Record == nil || of(r.Record) == nil {
				return web.None()
			}
			return web.Text(text.Clip(string(of(r.Record)), peekBytes))
		}
	}
	table := web.NewTable(r, "records", records, []web.Column[admin.QueuedRecord]{
		{Name: "Record", Cell: func(r admin.QueuedRecord) web.Cell {
			return web.Name(r.ID().String(), web.RecordURL(r.Topic, r.Partition, r.Offset)).SortedAs(r.Offset)
		}},
		{Name: "State", Cell: stateCell},
		{Name: "Priority", Numeric: true, Minor: true,
			Cell: number(func(r admin.QueuedRecord) int { return r.Priority })},
		{Name: "Deliveries", Numeric: true, Minor: true,
			Cell: number(func(r admin.QueuedRecord) int { return r.Deliveries })},
		{Name: "Until", Minor: true, Cell: func(r admin.QueuedRecord) web.Cell {
			if r.Until.IsZero() {
				return web.None()
			}
			return web.Time(r.Until)
		}},
		{Name: "Key", Searched: true, Minor: true, Cell: content(func(r *kgo.Record) []byte { return r.Key })},
		{Name: "Value", Searched: true, Minor: true, Cell: content(func(r *kgo.Record) []byte { return r.Value })},
		{Cell: q.jobButtons},
	}...)
	table.Lead = "The first unfinished records of each partition, " + text.Count(peekRecords) + " at most. " +
		"Peeking does not lock records or count as a delivery."
	if len(records) > 0 && records[0].State == "" {
		table.Lead = "The records from the start offsets on. This broker reports no states, so some may be finished."
	}
	table.Empty = "There are no such records."
	return table.Titled("Records")
}

func stateCell(r admin.QueuedRecord) web.Cell {
	for _, s := range queueStates {
		if s.state == r.State {
			return web.Badge(s.label, s.tone).WithNote(r.Member)
		}
	}
	if r.State == admin.RecordDead {
		return web.Badge("Dead", web.Bad)
	}
	return web.None()
}
