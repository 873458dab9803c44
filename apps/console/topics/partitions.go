package topics

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func partitionsPage(r *web.Request) (*web.Page, error) {
	t, err := loadTopic(r, r.Value("topic"), admin.SurveyOptions{Offsets: true, Sizes: true, Tiers: true})
	if err != nil {
		return nil, err
	}
	rows, largest := make([]*admin.Log, len(t.Logs)), int64(0)
	for i := range t.Logs {
		rows[i] = &t.Logs[i]
		largest = max(largest, rows[i].Size)
	}
	page := t.page()
	page.Actions = t.contentButton(kmsg.ACLOperationAlter, "Add partitions", "add-partitions", "")
	traffic := t.loadTraffic(r)
	if traffic != nil && len(traffic.Hot) > 0 {
		page.Add(hotTable(r, traffic.Hot))
	}
	columns := []web.Column[*admin.Log]{
		{Name: "Partition", Cell: func(l *admin.Log) web.Cell { return web.ID(l.Partition.Partition) }},
		{Name: "Leader", Cell: leader},
		{Name: "Replicas", Searched: true, Minor: true, Cell: replicaBadges},
		{Name: "Start offset", Numeric: true, Minor: true,
			Cell: func(l *admin.Log) web.Cell { return known(l.Start, web.Count) }},
		{Name: "End offset", Numeric: true, Minor: true,
			Cell: func(l *admin.Log) web.Cell { return known(l.End, web.Count) }},
		{Name: "Records", Label: "Records (at most)", Numeric: true, Cell: func(l *admin.Log) web.Cell {
			return known(l.Records(), web.Count)
		}},
		{Name: "Size", Numeric: true, Minor: true, Cell: func(l *admin.Log) web.Cell {
			return known(l.Size, func(n int64) web.Cell { return web.Bytes(n).WithBar(float64(n), float64(largest)) })
		}},
		{Name: "Bytes in", Numeric: true, Minor: true,
			Cell: func(l *admin.Log) web.Cell { return writtenCell(traffic, l) }},
		{Numeric: true, Cell: t.partitionButtons},
	}
	if isTiered(t.Topic) {
		columns = withTiers(columns, func(l *admin.Log) web.Cell { return known(remoteSizeOf(l), web.Bytes) })
	}
	page.Add(web.NewTable(r, "partitions", rows, columns...))
	return page, nil
}

func leader(l *admin.Log) web.Cell {
	if l.Leaderless() {
		return web.Badge("No leader", web.Bad).SortedAs(-1)
	}
	c := web.Name(fmt.Sprint("node ", l.Leader), web.NodeURL(l.Leader)).SortedAs(int64(l.Leader))
	switch {
	case l.Err != nil:
		return c.In(web.Bad).WithNote(l.Err.Error())
	case len(l.Replicas) > 0 && l.PreferredLeader() != l.Leader:
		return c.WithNote(fmt.Sprintf("node %d is preferred", l.PreferredLeader()))
	}
	return c
}

// replicaBadges names the state of each replica that is not simply in sync.
func replicaBadges(l *admin.Log) web.Cell {
	var badges []web.Cell
	for _, node := range l.Replicas {
		state, tone := "", web.Good
		switch {
		case slices.Contains(l.Adding, node):
			state, tone = " joining", web.Info
		case slices.Contains(l.Removing, node):
			state, tone = " leaving", web.Neutral
		case !slices.Contains(l.ISR, node):
			state, tone = " out of sync", web.Bad
		}
		badge := web.Badge(fmt.Sprint(node, state), tone)
		if state == "" {
			badge.Hint = "in sync"
		}
		badges = append(badges, badge)
	}
	return web.Cells(badges...)
}

func (t topic) partitionButtons(l *admin.Log) web.Cell {
	number := fmt.Sprint(l.Partition.Partition)
	switch {
	case !t.survey.Rights.Allow(kmsg.ACLOperationAlter):
		return web.Buttons()
	case l.Moving():
		return web.Buttons(web.Link{Text: "Cancel move", URL: t.url("cancel-move", "partition", number)})
	}
	return web.Buttons(web.Link{Text: "Move", URL: t.url("move-partition", "partition", number)})
}
