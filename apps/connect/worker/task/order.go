package task

import (
	"context"

	"github.com/troupe-broker/troupe/apps/connect/worker/plan"
	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Keys move when a topic gets more partitions. So a sink that keeps one row for each key needs one
// task for a whole topic, which merges the partitions. Often only the records show that need.
//
// The task that finds it stores a generation with state.OrderWanted, and all tasks start again.
// Task 0 fences the others, as for new settings, and stores state.OrderKept.

// orderKeys is the function OrderKeys of the sink's task.
func (l *ledger) orderKeys(ctx context.Context, topic string) (isKept bool, err error) {
	l.replacesRows = true
	switch {
	case l.isOrdered || l.topics[topic].Partitions < 2:
		return true, nil
	case l.plan.Config.Text(plan.KeyOrderSetting) == "false":
		return false, nil
	}
	wanted := l.env.Offsets.GenerationRecord(l.id.Connector, state.NewGeneration(l.connector, state.OrderWanted))
	if err := l.producer.Write(ctx, state.GroupOffsets{}, wanted); err != nil {
		return false, err
	}
	return false, errReopen
}

// nextGeneration returns the generation that this run needs, given the stored one.
func (u *run) nextGeneration(last state.Generation) state.Generation {
	isSet := plan.IsSink(u.plan.Connector) && u.plan.Config.Text(plan.KeyOrderSetting) == "true"
	kept := state.NewGeneration(u.connector, state.OrderKept)
	if isSet || last.Version == kept.Version {
		return kept
	}
	return state.NewGeneration(u.connector, "")
}

// hasStoredOrder reports whether a task has asked for the order, as far as this worker has read.
func (u *run) hasStoredOrder() bool {
	if !u.env.Offsets.IsLoaded() {
		return false
	}
	last, err := u.env.Offsets.Generation(u.id.Connector)
	return err == nil && last.Version == state.NewGeneration(u.connector, state.OrderKept).Version
}

// isForeign reports whether a partition falls to another task.
func (u *run) isForeign(p connect.Partition) bool {
	if u.isOrdered {
		p.Number = 0
	}
	return taskOf(p, u.connector.Tasks) != u.id.Task
}
