package task

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
)

// FormatOf returns the format of a stored connector, as far as the offsets are read.
func (env *Environment) FormatOf(stored map[string]string) state.Format {
	name := stored["name"]
	if f := env.Offsets.Format(name); f != nil {
		return f
	}
	origin := env.Offsets.Origin(name)
	if f := env.Offsets.Format(name); f != nil { // the origin can be newer than the migration
		return f
	}
	return env.Catalog.Migrate(stored, stored[plan.EditionSetting], origin)
}

// Plan returns the plan of a stored connector, with the format of its name.
func (env *Environment) Plan(stored map[string]string) (*plan.Plan, error) {
	return env.Catalog.PlanWith(env.Catalog.Rewrite(stored), env.FormatOf(stored))
}

// AwaitFormat returns when [Environment.FormatOf] is final for a name. Unless its format has been
// read, that takes all offsets, which an open transaction can hold back.
func (env *Environment) AwaitFormat(ctx context.Context, name string) error {
	if env.Offsets.Format(name) != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*state.TransactionTimeout)
	defer cancel()
	return env.Offsets.Sync(ctx)
}

// MigrationRecords returns the record that a stored connector needs before its settings or offsets
// change, since its format follows from those. There is none if the name has its format.
func (env *Environment) MigrationRecords(ctx context.Context, stored map[string]string) ([]*kgo.Record, error) {
	name := stored["name"]
	if err := env.AwaitFormat(ctx, name); err != nil || env.Offsets.Format(name) != nil {
		return nil, err
	}
	return []*kgo.Record{env.Offsets.FormatRecord(name, env.FormatOf(stored))}, nil
}

// awaitFormat precedes a plan. It ends the transaction of a killed predecessor, which would hide
// the format.
func (r *runner) awaitFormat() error {
	if r.env.Offsets.Format(r.id.Connector) != nil {
		return nil
	}
	r.report.setDetail("starting", awaitingOffsets)
	defer r.report.setDetail("starting", "")
	if err := r.env.Cluster.Fence(r.ctx, r.env.Cluster.TransactionalID(r.id)); err != nil {
		return err
	}
	return r.env.AwaitFormat(r.ctx, r.id.Connector)
}

// storeFormat migrates the connector's name before the task changes its offsets.
func (u *run) storeFormat(ctx context.Context) error {
	records, err := u.env.MigrationRecords(ctx, u.connector.Settings)
	if len(records) == 0 {
		return err
	}
	return u.producer.Write(ctx, state.GroupOffsets{}, records...)
}
