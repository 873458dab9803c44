package task

import (
	"context"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

// DefaultsOf returns the defaults of a stored connector, as far as the offsets are read.
func (env *Environment) DefaultsOf(stored map[string]string) plan.Defaults {
	return env.Catalog.DefaultsOf(stored, env.Offsets.Origin(stored["name"]))
}

// Plan returns the plan of a stored connector, with the defaults of its name.
func (env *Environment) Plan(stored map[string]string) (*plan.Plan, error) {
	return env.Catalog.Plan(env.DefaultsOf(stored).Apply(stored))
}

// settleEdition stores an inferred edition before the task changes the offsets that show it. The
// task starts again if it was planned with other defaults, before the offsets were read.
func (u *run) settleEdition(ctx context.Context) error {
	offsets, name, settings := u.env.Offsets, u.id.Connector, u.connector.Settings
	origin := offsets.Origin(name)
	defaults := u.env.Catalog.DefaultsOf(settings, origin)
	if !u.env.Catalog.PlanAlike(settings, defaults, u.defaults) {
		return errReplan
	}
	planned := defaults.Apply(settings)
	kept := u.env.Catalog.DescribeEdition(planned)
	u.ordersUnasked = plan.OrdersKeysUnasked(planned)
	u.report.setDetail("edition", kept)
	if kept != "" && !u.hasOpened && u.id.Task == 0 {
		u.log.Info("a connector has an earlier edition", "edition", kept)
	}
	if defaults.IsStored(origin) || !defaults.IsAfter03() {
		return nil
	}
	return u.producer.Write(ctx, state.GroupOffsets{}, defaults.Records(offsets, name)...)
}
