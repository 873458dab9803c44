package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/budget"
	"github.com/troupe-broker/troupe/internal/client/panics"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// gatherBudgets does not wait for a request that outlasts its context.
func (c *Client) gatherBudgets(ctx context.Context) ([]protocol.BudgetUse, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var all []protocol.BudgetUse
	done := make(chan error, 1)
	go func() {
		var err error
		all, err = panics.Get(func() ([]protocol.BudgetUse, error) { return budget.List(ctx, anynode.Of(c.kafka)) })
		done <- err
	}()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case err := <-done:
		if errors.Is(err, budget.ErrUnsupported) {
			return nil, nil
		}
		return all, err
	}
}

// checkBudgets has one finding for all budgets that are full, and one for each limit that some are
// close to.
func checkBudgets(budgets []protocol.BudgetUse, flags []string) (findings []Finding) {
	var full, filling, crowded []string
	for _, b := range budgets {
		bytes := fmt.Sprintf("%s has %s of %s.", b.Prefix, text.Bytes(b.UsedBytes), text.Bytes(b.Bytes))
		switch {
		case b.IsFull && b.UsedBytes < 0:
			full = append(full, fmt.Sprintf("%s has reached %s.", b.Prefix, text.Bytes(b.Bytes)))
		case b.IsFull:
			full = append(full, bytes)
		case budget.IsNear(b.UsedBytes, b.Bytes):
			filling = append(filling, bytes)
		}
		if budget.IsNear(b.UsedPartitions, b.Partitions) {
			crowded = append(crowded,
				fmt.Sprintf("%s has %d of %s.", b.Prefix, b.UsedPartitions, text.Plural(b.Partitions, "partition")))
		}
	}
	add := func(kind FindingKind, severity Severity, lines []string, predicate, remedy string) {
		if len(lines) == 0 {
			return
		}
		subject := "A budget is"
		if len(lines) > 1 {
			subject = text.Count(len(lines)) + " budgets are"
		}
		findings = append(findings, Finding{Kind: kind, Severity: severity, Summary: subject + " " + predicate + ".",
			Evidence: firstLines(lines),
			Remedy:   remedy + ", or raise the limit with 'troupe budget set'. This lists the use:",
			Commands: []string{text.Command{Name: "troupe budget list"}.With(flags...).String()}})
	}
	add(FindingBudgetFull, SeverityCritical, full, "full, so new records are refused", "Delete records or topics")
	add(FindingBudgetFilling, SeverityWarning, filling, "close to the limit of bytes, at which records are refused",
		"Shorten a retention, delete records")
	add(FindingBudgetFilling, SeverityNotice, crowded, "at or close to the limit of partitions",
		"Delete unused topics")
	return findings
}
