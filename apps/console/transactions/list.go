package transactions

import (
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol/progress"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// refresh is how often the pages load again.
const refresh = 5 * time.Second

func listPage(r *web.Request) (*web.Page, error) {
	list, err := r.Admin().ListTransactions(r.Context())
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: "Transactions", Refresh: refresh,
		Lead: "Consumers with read_committed stop at the oldest transaction that is open in a partition."}
	page.Add(listStats(list))
	page.Add(uncheckedNotice(list.Unchecked)...)
	if len(list.Hanging) > 0 {
		page.Add(hangingTable(r, list.Hanging))
	}
	hanging := map[int64]bool{}
	for _, p := range list.Hanging {
		hanging[p.Producer] = true
	}
	type column = web.Column[admin.Transaction]
	table := web.NewTable(r, "transactions", list.Transactions,
		column{Name: "Transactional ID", Cell: func(t admin.Transaction) web.Cell {
			return web.Name(t.ID, web.TransactionURL(t.ID))
		}},
		column{Name: "State", Searched: true, Cell: func(t admin.Transaction) web.Cell {
			if hanging[t.Producer] {
				return hangingBadge()
			}
			return stateBadge(t)
		}},
		column{Name: "Open for", Numeric: true, Cell: openFor},
		column{Name: "Timeout", Numeric: true, Minor: true, Cell: func(t admin.Transaction) web.Cell {
			return web.Duration(t.Timeout())
		}},
		column{Name: "Partitions", Numeric: true, Minor: true, Cell: func(t admin.Transaction) web.Cell {
			return web.Count(len(partitionRows(&t)))
		}},
		column{Name: "Producer", Numeric: true, Minor: true, Searched: true, Cell: func(t admin.Transaction) web.Cell {
			return web.ID(t.Producer)
		}},
		column{Name: "Coordinator", Numeric: true, Minor: true, Cell: coordinator},
	).Titled("Transactional IDs")
	table.Empty = "There is no transactional ID that you may see. A producer makes one with the setting transactional.id."
	table.IsPartial = list.IsPartial
	page.Add(table)
	return page, nil
}

func listStats(list *admin.TransactionList) web.Stats {
	open, stuck := 0, len(list.Hanging)
	for i := range list.Transactions {
		if list.Transactions[i].IsOpen() {
			open++
		}
		if progress.State(list.Transactions[i].Progress) == progress.Stuck {
			stuck++
		}
	}
	oldest := web.Stat{Label: "Oldest open", Value: "–"}
	if open > 0 {
		t := list.Transactions[0]
		oldest = web.Stat{Label: oldest.Label, Value: openFor(t).Text, Note: text.Clip(t.ID, 40), URL: web.TransactionURL(t.ID)}
	}
	hanging := web.Stat{Label: "Hanging", Value: web.Sum(stuck, len(list.Unchecked) > 0)}
	if stuck > 0 {
		hanging.Tone = web.Bad
	}
	return web.Stats{{Label: "Transactional IDs", Value: web.Sum(len(list.Transactions), list.IsPartial)},
		{Label: "Open", Value: web.Sum(open, list.IsPartial)}, oldest, hanging}
}

func uncheckedNotice(unchecked []string) []web.Block {
	if len(unchecked) == 0 {
		return nil
	}
	return []web.Block{web.Notice{Tone: web.Warning, Text: "Not everything could be checked.",
		Detail: strings.Join(unchecked[:min(len(unchecked), 5)], "\n")}}
}

func hangingTable(r *web.Request, parts []admin.TransactionPart) *web.Table {
	columns := partColumns()
	if mayAbort(r) {
		columns = append(columns, web.Column[admin.TransactionPart]{Cell: func(p admin.TransactionPart) web.Cell {
			return web.Buttons(abortLink(p.Producer))
		}})
	}
	table := web.NewTable(r, "hanging", parts, columns...).Titled("Hanging")
	table.Lead = "No coordinator tracks these transactions, so they never time out."
	return table
}

func partColumns() []web.Column[admin.TransactionPart] {
	return []web.Column[admin.TransactionPart]{
		{Name: "Partition", Cell: func(p admin.TransactionPart) web.Cell {
			return partitionName(p.Topic, p.Partition)
		}},
		{Name: "Producer", Numeric: true, Searched: true, Cell: func(p admin.TransactionPart) web.Cell {
			return web.ID(p.Producer)
		}},
		{Name: "First offset", Numeric: true, Minor: true, Cell: firstOffset},
		{Name: "Last written", Minor: true, Cell: lastWritten},
	}
}

func partitionName(topic string, partition int32) web.Cell {
	return web.Name(topic+"/"+strconv.Itoa(int(partition)), web.TopicURL(topic))
}

func firstOffset(p admin.TransactionPart) web.Cell {
	return web.Count(p.StartOffset).To(web.RecordURL(p.Topic, p.Partition, p.StartOffset))
}

func coordinator(t admin.Transaction) web.Cell {
	return web.ID(t.Coordinator).To(web.NodeURL(t.Coordinator))
}

func openFor(t admin.Transaction) web.Cell {
	if !t.IsOpen() {
		return web.None()
	}
	return web.Duration(t.Age().Round(100 * time.Millisecond))
}

func hangingBadge() web.Cell { return web.Badge("Hanging", web.Bad) }

// stateBadge shows a state in plain words, with Kafka's name as its hint.
func stateBadge(t admin.Transaction) web.Cell {
	badge := web.Badge(t.State, web.Neutral)
	switch t.State {
	case "Empty":
		badge.Text = "Idle"
	case "Ongoing":
		badge = web.Badge("Open", web.Info)
	case "PrepareCommit":
		badge = web.Badge("Committing", web.Info)
	case "PrepareAbort", "PrepareEpochFence":
		badge = web.Badge("Aborting", web.Warning)
	case "CompleteCommit":
		badge = web.Badge("Committed", web.Good)
	case "CompleteAbort":
		badge.Text = "Aborted"
	}
	switch progress.State(t.Progress) {
	case progress.Stuck:
		badge = hangingBadge()
	case progress.Overdue:
		badge = web.Badge("Overdue", web.Warning)
	}
	badge.Hint = t.State
	return badge
}
