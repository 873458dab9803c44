package transactions

import (
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/apps/console/explained"
	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func transactionPage(r *web.Request) (*web.Page, error) {
	id := r.Value("id")
	if id == "" {
		return nil, web.GoTo(web.URL("transactions"))
	}
	e, err := r.Admin().ExplainTransaction(r.Context(), id, admin.ExplainOptions{Flags: r.User.KafkaFlags})
	if err != nil {
		return nil, err
	}
	page := &web.Page{Title: id, Parents: []web.Link{{Text: "Transactions", URL: web.URL("transactions")}}, Refresh: refresh}
	if e.Stuck && e.Causes[0].Reason == admin.ReasonNoCoordinator {
		page.Add(explained.Blocks(e)...)
		return page, nil
	}
	t, err := r.Admin().DescribeTransaction(r.Context(), id)
	if err != nil {
		return nil, err
	}
	page.Badges = []web.Cell{stateBadge(*t)}
	if e.Stuck && e.Causes[0].Reason == admin.ReasonHangingTransaction {
		page.Badges[0] = hangingBadge()
	}
	if len(e.Causes) == 0 {
		page.Lead = "No transaction is open, so it holds back no consumer."
	} else {
		// The first line repeats the facts below.
		e.Causes[0].Evidence = append(e.Causes[0].Evidence, e.Evidence[1:]...)
	}
	if t.IsOngoing() {
		page.Actions = []web.Link{{Text: "End transaction", URL: web.URL("transaction-end", "id", id), Tone: web.Bad}}
	}
	page.Add(explained.Blocks(e, func(c admin.Cause) []web.Link {
		if c.Reason == admin.ReasonHangingTransaction && mayAbort(r) {
			return []web.Link{abortLink(t.Producer)}
		}
		return nil
	})...)
	page.Add(uncheckedNotice(e.Unchecked)...)
	page.Add(facts(t))
	if t.IsOpen() {
		page.Add(partitionTable(r, t))
	}
	return page, nil
}

func facts(t *admin.Transaction) web.Facts {
	started := web.None()
	if t.Started != nil {
		started = web.Time(*t.Started)
	}
	return web.Facts{Items: []web.Fact{
		{Label: "State", Value: web.Text(t.State)},
		{Label: "Began", Value: started},
		{Label: "Open for", Value: openFor(*t)},
		{Label: "Timeout", Value: web.Duration(t.Timeout())},
		{Label: "Producer", Value: web.ID(t.Producer)},
		{Label: "Producer epoch", Value: web.ID(t.Epoch)},
		{Label: "Coordinator", Value: coordinator(*t)},
	}}
}

// partitionRow is a partition of a transaction.
type partitionRow struct {
	topic string
	index int32
}

func partitionRows(t *admin.Transaction) (rows []partitionRow) {
	for _, topic := range slices.Sorted(maps.Keys(t.Partitions)) {
		for _, index := range t.Partitions[topic] {
			rows = append(rows, partitionRow{topic, index})
		}
	}
	return rows
}

func partitionTable(r *web.Request, t *admin.Transaction) *web.Table {
	// The explanation names the partitions that cannot be asked. Their cells stay empty.
	open, _ := r.Admin().OpenTransactions(r.Context(), t.Partitions)
	parts := map[partitionRow]admin.TransactionPart{}
	for _, p := range open {
		if p.Producer == t.Producer {
			parts[partitionRow{p.Topic, p.Partition}] = p
		}
	}
	ofPart := func(cell func(admin.TransactionPart) web.Cell) func(partitionRow) web.Cell {
		return func(row partitionRow) web.Cell {
			if p, ok := parts[row]; ok {
				return cell(p)
			}
			return web.None()
		}
	}
	type column = web.Column[partitionRow]
	return web.NewTable(r, "partitions", partitionRows(t),
		column{Name: "Partition", Cell: func(row partitionRow) web.Cell { return partitionName(row.topic, row.index) }},
		column{Name: "First offset", Numeric: true, Cell: ofPart(firstOffset)},
		column{Name: "Last written", Minor: true, Cell: ofPart(lastWritten)},
	).Titled("Partitions")
}

func lastWritten(p admin.TransactionPart) web.Cell { return web.Time(p.LastWritten) }
