package capture

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// routers returns the settings of each EventRouter among the transforms, as their common prefix.
func (o *options) routers() (prefixes []string) {
	for _, name := range o.List("transforms") {
		prefix := "transforms." + name + "."
		if strings.HasSuffix(strings.TrimSpace(o.Text(prefix+"type")), "EventRouter") {
			prefixes = append(prefixes, prefix)
		}
	}
	return prefixes
}

// isOnForOutbox returns a toggle whose default is true if the connector routes an outbox.
func (o *options) isOnForOutbox(setting string) bool {
	return o.Bool(setting) || (!o.Has(setting) && o.routers() != nil)
}

func (o *options) wantsFirstChanges() bool { return o.isOnForOutbox("stream.new.tables") }

// wantsOnlyInserts reports whether all updates and deletes of a table would be thrown away. For the
// empty name, it covers all tables.
func (o *options) wantsOnlyInserts(table string) bool {
	if o.Skips("u") && o.Skips("d") {
		return true
	}
	routers, hasPredicate := o.routers(), false
	for _, prefix := range routers {
		for _, name := range []string{"table.op.invalid.behavior", "debezium.op.invalid.behavior"} {
			if strings.EqualFold(strings.TrimSpace(o.Text(prefix+name)), "fatal") {
				return false
			}
		}
		hasPredicate = hasPredicate || strings.TrimSpace(o.Text(prefix+"predicate")) != ""
	}
	// Any table counts as an outbox under a predicate that does not single out topics.
	return routers != nil && (!hasPredicate || (o.IsOutbox(table) && !o.IsOutbox("")))
}

// findLateOutboxes returns the outboxes whose first events would come before their publication.
func (o *options) findLateOutboxes(l *listing) (losses []connect.Loss) {
	const remedy = "use a publication FOR ALL TABLES WITH (publish = 'insert', publish_via_partition_root)"
	missing := slices.DeleteFunc(slices.Clone(l.absent), func(name string) bool {
		return !o.IsOutbox(name) || slices.Contains(o.SignalTables, name)
	})
	if len(missing)+len(l.captured)+len(l.uncaptured) == 0 && o.routers() != nil {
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
