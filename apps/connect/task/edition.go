package task

import (
	"context"

	"github.com/troupe-broker/troupe/apps/connect/plan"
	"github.com/troupe-broker/troupe/apps/connect/state"
)

// EditionOf returns the edition of a stored connector, as far as this worker has read the offsets.
func (env *Environment) EditionOf(stored map[string]string) state.Edition {
	return env.Catalog.EditionOf(stored, env.Offsets.Origin(stored["name"]))
}

// Plan returns the plan of a stored connector, with the defaults of its edition.
func (env *Environment) Plan(stored map[string]string) (*plan.Plan, error) {
	return env.Catalog.Plan(plan.WithEdition(stored, env.EditionOf(stored)))
}

// settleEdition stores an inferred edition before the task changes the offsets that show it. The
// task starts again if it was planned with other defaults, before the offsets were read.
func (u *run) settleEdition(ctx context.Context) error {
	offsets, name, settings := u.env.Offsets, u.id.Connector, u.connector.Settings
	origin := offsets.Origin(name)
	edition := u.env.Catalog.EditionOf(settings, origin)
	kept := u.env.Catalog.DescribeEdition(plan.WithEdition(settings, edition))
	if kept != u.env.Catalog.DescribeEdition(plan.WithEdition(settings, u.edition)) {
		return errReplan
	}
	u.ordersUnasked = plan.OrdersKeysUnasked(plan.WithEdition(settings, edition))
	u.report.setDetail("edition", kept)
	if kept != "" && !u.hasOpened && u.id.Task == 0 {
		u.log.Info("a connector has an earlier edition", "edition", kept)
	}
	if edition == origin.Stored || edition == state.Edition03 { // offsets alone mean 0.3
		return nil
	}
	return u.producer.Write(ctx, state.GroupOffsets{}, offsets.EditionRecords(name, edition)...)
}
