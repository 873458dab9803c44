package apply

import (
	"context"
	"errors"

	"github.com/troupe-broker/troupe/apps/apply/plan"
	"github.com/troupe-broker/troupe/apps/manifest"
	"github.com/troupe-broker/troupe/internal/client/anynode"
	"github.com/troupe-broker/troupe/internal/client/budget"
)

// readBudgets fails only if the run may change budgets. Otherwise they serve to check topics, which
// the brokers do too.
func (r *reader) readBudgets(ctx context.Context) (err error) {
	from := r.settingsFrom
	if from == nil {
		from = anynode.Of(r.Kafka)
	}
	r.state.Budgets, err = budget.List(ctx, from)
	switch {
	case err == nil, len(r.files.Budgets) > 0:
		return err
	case errors.Is(err, budget.ErrUnsupported):
	case r.scope.Names(plan.Budget):
		return err
	case r.exports:
		r.note(manifest.Place{}, "left out the budgets: %v", err)
	}
	return nil
}

func (w writer) changeBudget(ctx context.Context, c *plan.Change) error {
	step := c.Step.(budget.Change)
	step.ValidateOnly = w.validates
	return budget.Alter(ctx, w.Kafka, step)
}
