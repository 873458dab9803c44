package overview

import (
	"errors"

	"github.com/troupe-broker/troupe/apps/console/web"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/budget"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// addBudgets adds a table of the budgets that the user may see, if there are any.
func addBudgets(r *web.Request, page *web.Page) {
	all, err := budget.List(r.Context(), anynode.Of(r.User.Kafka))
	if err != nil && !errors.Is(err, budget.ErrUnsupported) {
		page.Add(web.Problem("The budgets are unknown", err))
	}
	if len(all) == 0 {
		return
	}
	type use = protocol.BudgetUse
	limit := func(name string, l budget.Limit) web.Column[use] {
		return web.Column[use]{Name: name, Numeric: true, Cell: func(b use) web.Cell {
			if value := *l.In(&b.Budget); value != 0 {
				return web.Measure(float64(value), l.Format(value))
			}
			return web.None()
		}}
	}
	page.Add(web.NewTable(r, "budgets", all, []web.Column[use]{
		{Name: "Prefix", Cell: func(b use) web.Cell { return web.Name(b.Prefix, "") }},
		{Name: "State", Cell: budgetState},
		{Name: "Stored", Numeric: true, Cell: budgetBytes},
		limit("Size limit", budget.Bytes),
		{Name: "Partitions", Numeric: true, Cell: func(b use) web.Cell { return web.Count(b.UsedPartitions) }},
		limit("Partition limit", budget.Partitions),
		limit("Retention limit", budget.Retention),
	}...).Titled("Budgets"))
}

func budgetBytes(b protocol.BudgetUse) web.Cell {
	if b.UsedBytes < 0 {
		return web.None()
	}
	return web.Bytes(b.UsedBytes)
}

func budgetState(b protocol.BudgetUse) web.Cell {
	tone := web.Warning
	if b.IsFull {
		tone = web.Bad
	} else if budget.State(b) == budget.HasRoom {
		tone = web.Good
	}
	return web.Badge(budget.State(b), tone)
}
