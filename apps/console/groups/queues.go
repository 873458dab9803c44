package groups

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/lag"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// queueState is a state of unfinished records, as the pages show it.
type queueState struct {
	state        admin.RecordState
	column       string // a web.Column.Name
	label, means string
	tone         web.Tone
	count        func(*admin.RecordCounts) int64
}

// queueStates add up to the lag.
var queueStates = []queueState{
	{admin.RecordInFlight, "In flight", "In flight", "at a member", web.Good,
		func(n *admin.RecordCounts) int64 { return n.InFlight }},
	{admin.RecordReady, "Ready", "Ready", "wait for a member", web.Info,
		func(n *admin.RecordCounts) int64 { return n.Ready }},
	{admin.RecordBlocked, "Blocked", "Blocked", "wait for their key", web.Warning,
		func(n *admin.RecordCounts) int64 { return n.Blocked }},
	{admin.RecordDelayed, "Delayed", "Delayed", "wait for their time", web.Neutral,
		func(n *admin.RecordCounts) int64 { return n.Delayed }},
}

// countColumns returns those of a table whose rows have counts. Kafka reports only the lag.
func countColumns[T any](rows []T, counts func(T) (c admin.QueueCounts, isPartial bool)) []web.Column[T] {
	column := func(name string, isMinor bool, cell func(*admin.RecordCounts) web.Cell) web.Column[T] {
		return web.Column[T]{Name: name, Numeric: true, Minor: isMinor, Cell: func(row T) web.Cell {
			if c, isPartial := counts(row); c.Records != nil {
				return lag.AtLeast(cell(c.Records), isPartial)
			}
			return web.None()
		}}
	}
	if !slices.ContainsFunc(rows, func(row T) bool {
		c, _ := counts(row)
		return c.Records != nil
	}) {
		return []web.Column[T]{{Name: "Unfinished", Numeric: true, Cell: func(row T) web.Cell {
			c, _ := counts(row)
			return countOrNone(c.Lag)
		}}}
	}
	var columns []web.Column[T]
	for _, s := range queueStates {
		c := column(s.column, s.state != admin.RecordReady, func(n *admin.RecordCounts) web.Cell {
			return web.Count(s.count(n))
		})
		c.Label = s.label
		columns = append(columns, c)
	}
	dead := column("Dead", true, func(n *admin.RecordCounts) web.Cell { return web.Count(n.Dead()) })
	dead.Label = deadLabel
	return append(columns, dead, column("Oldest", false, oldestCell))
}

// deadLabel marks a running total among the counts of present states. A redrive does not lower it.
const deadLabel = "Dead in total"

func oldestCell(n *admin.RecordCounts) web.Cell {
	if n.OldestSeconds == 0 {
		return web.None()
	}
	return lag.Seconds(n.OldestSeconds)
}

func queueListPage(r *web.Request) (*web.Page, error) {
	queues, err := r.Admin().ListQueues(r.Context())
	if queues == nil {
		return nil, err
	}
	table := web.NewTable(r, "queues", queues, append([]web.Column[*admin.Queue]{
		{Name: "Name", Cell: func(q *admin.Queue) web.Cell {
			if q.Paused {
				return web.Name(q.Name, web.QueueURL(q.Name)).WithNote("paused")
			}
			return web.Name(q.Name, web.QueueURL(q.Name))
		}},
		{Name: "Topics", Searched: true, Minor: true, Cell: func(q *admin.Queue) web.Cell {
			return topicsCell(q.Topics())
		}},
		{Name: "Members", Numeric: true, Minor: true, Cell: func(q *admin.Queue) web.Cell {
			return lag.Members(&admin.Group{Members: q.Members, Err: q.Err})
		}},
	}, countColumns(queues, func(q *admin.Queue) (admin.QueueCounts, bool) { return q.QueueCounts, q.Missing() != nil })...)...)
	table.Empty = "There are no queues yet, or none that you may see."
	table.IsPartial = err != nil
	page := &web.Page{Title: "Queues", Lead: "Share groups, whose members acknowledge each record.", Refresh: lag.Refresh}
	page.Actions = []web.Link{{Text: "Create queue", URL: web.URL("create-queue"), Tone: web.Info}}
	if err != nil {
		page.Add(web.Problem("Some queues are missing", err))
	}
	page.Add(table)
	return page, nil
}

// queue is a share group for its pages.
type queue struct{ *admin.Queue }

// queueError returns that of a page for the error of a request about a share group.
func queueError(name string, err error) error {
	if errors.Is(err, admin.ErrGroupType) {
		return web.GoTo(web.GroupURL(name))
	}
	return err
}

func queueName(r *web.Request) (string, error) {
	if r.Value("name") == "" {
		return "", web.Invalid("The URL does not specify a queue.")
	}
	return r.Value("name"), nil
}

// queueFrame returns a page of a queue with the tabs that lead to the others.
func queueFrame(name string) *web.Page {
	return &web.Page{Title: name, Parents: []web.Link{{Text: "Queues", URL: web.URL("queues")}},
		Tabs: []web.Link{{Text: "Overview", URL: web.QueueURL(name)}, {Text: "Peek", URL: peekURL(name, "")}}}
}

func peekURL(name string, state admin.RecordState) string {
	return web.URL("queue-records", "name", name, "state", string(state))
}

// loadQueue describes the queue of the address.
func loadQueue(r *web.Request) (queue, error) {
	name, err := queueName(r)
	if err != nil {
		return queue{}, err
	}
	described, err := r.Admin().DescribeQueue(r.Context(), name)
	return queue{described}, queueError(name, err)
}

func queuePage(r *web.Request) (*web.Page, error) {
	q, err := loadQueue(r)
	if err != nil {
		return nil, err
	}
	page := queueFrame(q.Name)
	page.Refresh = lag.Refresh
	page.Badges = []web.Cell{lag.State(&admin.Group{State: q.State})}
	if q.Paused {
		page.Badges = append(page.Badges, web.Badge("Paused", web.Warning))
	}
	page.Actions = append(q.controls(), q.buttons()...)
	page.Add(q.notices()...)
	page.Add(q.stats())
	page.Add(q.picture()...)
	page.Add(q.partitionTable(r), q.memberTable(r))
	page.Add(q.facts()...)
	return page, nil
}

func (q queue) buttons() (links []web.Link) {
	if q.DeadLetterTopic() != "" {
		links = append(links, web.Link{Text: "Redrive", URL: web.URL("redrive", "group", q.Name, "of", "queue")})
	}
	if q.Rights.Allow(kmsg.ACLOperationRead) && len(q.Partitions) > 0 {
		links = append(links, web.Link{Text: "Reset offsets", URL: web.URL("reset-queue", "group", q.Name)})
	}
	if q.Rights.Allow(kmsg.ACLOperationDelete) {
		links = append(links, web.Link{Text: "Delete queue", URL: web.URL("delete-queue", "group", q.Name), Tone: web.Bad})
	}
	return links
}

func (q queue) notices() (blocks []web.Block) {
	if err := q.Missing(); err != nil {
		blocks = append(blocks, web.Problem("Some partitions are missing", err))
	}
	n := cmp.Or(q.Records, &admin.RecordCounts{})
	if n.DeadLetterProblem != "" {
		blocks = append(blocks, web.Notice{Tone: web.Bad, Title: "Dead letters cannot be written", Detail: n.DeadLetterProblem,
			Text: "Their records are kept until that is fixed."})
	}
	if n.HeldBytes > 0 {
		blocks = append(blocks, web.Notice{Tone: web.Warning, Title: "Unfinished jobs hold back retention",
			Text: "They keep " + text.Bytes(n.HeldBytes) + ". The topic grows until they are done or cancelled."})
	}
	if n.IndexFull {
		blocks = append(blocks, web.Notice{Tone: web.Warning, Title: "The index is full",
			Text: "Later records wait, whatever their priority and delay, and count as ready."})
	} else if n.Indexing {
		blocks = append(blocks, web.Notice{Text: "The backlog is being read. Some records that count as ready may be delayed, blocked or expired."})
	}
	return blocks
}

func (q queue) stats() (stats web.Stats) {
	n, isPartial := q.Records, q.Missing() != nil
	if n == nil {
		return web.Stats{lag.Stat("Unfinished", countOrNone(q.Lag), "records"), {Label: "Members", Value: text.Count(len(q.Members))}}
	}
	for _, s := range queueStates {
		stats = append(stats, web.Stat{Label: s.label, Value: web.Sum(s.count(n), isPartial), Note: s.means, URL: peekURL(q.Name, s.state)})
	}
	dead := web.Stat{Label: deadLabel, Value: web.Sum(n.Dead(), isPartial), Note: "since the last reset, even if redriven"}
	if topic := q.DeadLetterTopic(); topic != "" {
		dead.URL = web.RecordsURL(topic)
	}
	return append(stats, dead, lag.Stat("Oldest", oldestCell(n), "since it is due"))
}

func (q queue) partitionTable(r *web.Request) *web.Table {
	table := web.NewTable(r, "partitions", q.Partitions, append([]web.Column[admin.QueuePartition]{
		{Name: "Partition", Cell: func(p admin.QueuePartition) web.Cell {
			return web.Name(partitionName(p), web.TopicURL(p.Topic))
		}},
		{Name: "Start offset", Numeric: true, Minor: true,
			Cell: func(p admin.QueuePartition) web.Cell { return countOrNone(p.Start) }},
	}, countColumns(q.Partitions, func(p admin.QueuePartition) (admin.QueueCounts, bool) { return p.QueueCounts, false })...)...)
	table.Empty = "No member has fetched records yet."
	return table.Titled("Partitions")
}

func partitionName(p admin.QueuePartition) string { return fmt.Sprintf("%s/%d", p.Topic, p.Partition) }

func (q queue) memberTable(r *web.Request) *web.Table {
	table := web.NewTable(r, "members", q.Members, []web.Column[admin.Member]{
		{Name: "Member", Cell: func(m admin.Member) web.Cell { return web.Name(nameOf(&m), "").WithNote(m.ID) }},
		{Name: "Host", Searched: true, Minor: true, Cell: func(m admin.Member) web.Cell {
			return web.Text(lag.Host(&m))
		}},
		{Name: "Partitions", Cell: assignment},
	}...)
	table.Empty = "No worker is in the group."
	return table.Titled("Members")
}

// facts returns the totals, and the settings in force.
func (q queue) facts() (blocks []web.Block) {
	if n := q.Records; n != nil {
		totals := web.Facts{Title: "Since the last reset"}
		totals.Add("Rejected", web.Count(n.Rejected))
		totals.Add("At the delivery limit", web.Count(n.Exhausted))
		totals.Add("Expired", web.Count(n.Expired))
		totals.Add("Cancelled or purged", web.Count(n.Cancelled))
		totals.Add("Unschedulable", web.Count(n.Unschedulable))
		totals.Add("Evicted by retention", web.Count(n.Evicted))
		totals.Add("Deleted before delivery", web.Count(n.Deleted))
		totals.Add("Malformed headers", web.Count(n.Malformed))
		blocks = append(blocks, totals)
	}
	if q.SettingsErr != nil && !web.IsForbidden(q.SettingsErr) {
		return append(blocks, web.Problem("The settings are missing", q.SettingsErr))
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(q.Settings)) {
		lines = append(lines, name+"="+q.Settings[name])
	}
	if len(lines) > 0 {
		blocks = append(blocks, web.Code{Title: "Effective settings", Text: strings.Join(lines, "\n")})
	}
	return blocks
}
