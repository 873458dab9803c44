package runner

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// changed reports whether the task has anything to commit.
func (a *activeTask) changed() bool {
	return a.task.Changed() || slices.ContainsFunc(a.inputs, func(in *input) bool { return in.position() != a.sealed[in.Topic] }) ||
		a.upstream.changed() || a.outlets.changed(a)
}

// seal hands what the task has processed to the committer. Each batch has the offsets of all
// inputs, so that the coordinator fences it, and all of them have the same bookmark. It
// returns an error instead if the results can come from misplaced keys.
func (a *activeTask) seal() error {
	if err := a.session.faults.checkPlacement(a.part); err != nil {
		return err
	}
	a.sealed = map[string]int64{}
	waiting := map[string][]changelogEnd{}
	for _, in := range a.inputs {
		a.sealed[in.Topic] = in.position()
		if w := in.snapshot(); w.read > in.position() {
			waiting[in.Topic] = w.entries(a.session.layout.topics[in.Topic])
		}
	}
	sealed := a.task.Seal()
	a.commitAt = time.Time{}
	a.inFlight = &batch{task: a.id, tenure: a.tenure, Sealed: sealed, changelogs: slices.Clone(a.changelogs), offsets: a.sealed,
		times: slices.Concat(a.paces(), a.upstream.seal(), a.outlets.seal(a)), waiting: waiting, sealedAt: time.Now(),
		done: func(err error) {
			a.outcome <- err
			a.interrupt()
		}}
	a.session.committer.submit(a.inFlight)
	return nil
}

// commitNow commits what the task has processed, and waits for the outcome. Nothing is in flight.
func (a *activeTask) commitNow() error {
	if err := a.seal(); err != nil {
		return err
	}
	return a.finishCommit(<-a.outcome)
}

// finishCommit takes the outcome of the batch in flight. Only now do the stores get its writes.
func (a *activeTask) finishCommit(outcome error) error {
	s, b := a.session, a.inFlight
	a.inFlight = nil
	if outcome != nil {
		return outcome
	}
	a.committed = commitPoint{b.tenure, b.offsets, b.bookmark(), true}
	for _, entries := range b.waiting {
		a.committed.mark.ends = append(a.committed.mark.ends, entries...)
	}
	s.faults.noteCommit(a.part, b.Sealed)
	s.Totals.Add(b.Counts)
	if b.Counts.Late > 0 && s.config.LateRecordsByDefault && s.late.allow() {
		s.warn("records are late, and go to another topic", "task", a.id, "topic", s.layout.lateRecords,
			"so far", s.Totals.Late.Load())
	}
	a.changelogs = b.changelogs
	for i, writes := range b.Writes {
		if len(writes) == 0 {
			continue
		}
		changelog := b.changelogs[i]
		at := state.Checkpoint{Topic: changelog.topic.ID, Offset: changelog.end, At: b.sealedAt.UnixMilli(),
			Last: changelog.last, RecoveryEpoch: changelog.recoveryEpoch, Cluster: changelog.cluster}
		if err := a.stores[i].Apply(writes, a.id.Partition, at); err != nil {
			return err
		}
		if a.part.Stores[i].Retention == 0 {
			continue
		}
		if below := a.expiries[i].add(a.stores[i].Clock(), changelog.end); below > 0 {
			s.committer.garbage.add(changelog.topic.Name, a.id.Partition, below)
		}
	}
	a.task.Release()
	for _, in := range a.inputs {
		if in.Repartition != nil && b.offsets[in.Topic] > 0 {
			s.committer.garbage.add(in.Topic, a.id.Partition, b.offsets[in.Topic])
		}
	}
	a.progress.setCommitted(b.offsets)
	a.onCommit()
	return nil
}
