package capture

import (
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// isOnForOutbox returns a toggle whose default is true if the connector routes an outbox.
func (o *options) isOnForOutbox(setting string) bool {
	return o.Bool(setting) || (!o.Has(setting) && o.RoutesOutbox())
}

func (o *options) wantsFirstChanges() bool { return o.isOnForOutbox("stream.new.tables") }

// wantsOnlyInserts reports whether all updates and deletes of a table would be thrown away. For the
// empty name, it covers all tables.
func (o *options) wantsOnlyInserts(table string) bool {
	return (o.Skips("u") && o.Skips("d")) || (o.IsOutbox(table) && !o.FailsAtOutboxUpdate())
}

// findLateOutboxes returns the outboxes whose first events would come before their publication.
func (o *options) findLateOutboxes(l *listing) (losses []connect.Loss) {
	const remedy = "use a publication FOR ALL TABLES WITH (publish = 'insert', publish_via_partition_root)"
	missing := slices.DeleteFunc(slices.Clone(l.absent), func(name string) bool {
		return !o.IsOutbox(name) || slices.Contains(o.SignalTables, name)
	})
	if len(missing)+len(l.captured)+len(l.uncaptured) == 0 && o.RoutesOutbox() {
		missing = []string{"outbox"}
	}
	for _, name := range missing {
		losses = append(losses, connect.Loss{Table: name, Remedy: "create it first, " + remedy,
			Cause: "the outbox does not exist, so it would lose the events from before it is published"})
	}
	for _, t := range sorted(l.captured) {
		if t.Parent != 0 && o.IsOutbox(t.String()) {
			losses = append(losses, connect.Loss{Table: l.all[t.Root].String(),
				Cause:  "a new partition of the outbox would lose the events from before it is published",
				Remedy: "set publish.via.partition.root=true, " + remedy})
		}
	}
	return slices.Compact(losses)
}
