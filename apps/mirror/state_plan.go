package mirror

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/saving"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/share/delivery"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// values are the named values that a coordinator has for a partition.
type values map[string][]byte

// stepBytes is the size from which on a step takes no further value.
const stepBytes = 256 << 10

// streamValues returns a stream's state for a copy. It is about the history that the copy has now,
// whatever elections the source has had.
func streamValues(s mirroring.State, p *image.Partition) values {
	all := values{}
	for _, v := range s.Values {
		all[string(v.Name)] = v.Data
	}
	if len(all) > 0 {
		all[saving.Election] = []byte(saving.ElectionValue(p.LeaderEpoch))
	}
	return all
}

// shareValues returns the states of the share groups for a copy. The groups that do not follow the
// source keep what they have stored.
//
// A state gets the copy's leader epoch, since its next leader trusts it for no later one. After a
// rewind it gets another generation, so that its header replaces a diverged state at once.
func shareValues(source []mirroring.State, stored values, follows func(group string) bool,
	p *image.Partition) (values, error) {
	all := values{}
	for name, group := range delivery.Owners(stored) {
		if !follows(group) {
			all[name] = stored[name]
		}
	}
	for _, s := range source {
		entries := make([]message.StateEntry, len(s.Values))
		for i, v := range s.Values {
			entries[i] = message.StateEntry{Name: string(v.Name), Value: string(v.Data)}
		}
		queues, _, err := delivery.Restore(entries)
		if err != nil || len(queues) != 1 || queues[0].Group() != s.Group {
			return nil, fmt.Errorf("the source's state of the share group %s cannot be read: %w", s.Group, cmp.Or(err, errOtherGroup))
		}
		q := queues[0].Truncated(queues[0].Generation()+uint64(p.Mirror.Rewind.LeaderEpoch)<<32, queues[0].Frontier())
		q.Lead(p.LeaderEpoch)
		for _, e := range q.Changes(nil) {
			all[e.Name] = []byte(e.Value)
		}
	}
	return all, nil
}

// replacement returns the steps that turn stored values into wanted ones. Each beginning of them
// leaves a valid state, as with the saves of a leader.
func replacement(base mirroring.StateStep, stored, wanted values) (steps []mirroring.StateStep) {
	order := saving.CompareNames
	if base.OfShares {
		order = delivery.CompareNames
	}
	size := stepBytes
	room := func(bytes int) *mirroring.StateStep {
		if size >= stepBytes {
			steps = append(steps, base)
			size = 0
		}
		size += bytes
		return &steps[len(steps)-1]
	}
	for _, name := range slices.SortedFunc(maps.Keys(wanted), order) {
		if before, exists := stored[name]; !exists || string(before) != string(wanted[name]) {
			step := room(len(name) + len(wanted[name]))
			step.Set = append(step.Set, backup.Value{Name: []byte(name), Value: wanted[name]})
		}
	}
	// A consumer goes before its progress and its parts, and a header before its pages.
	for _, name := range sortedKeys(stored) {
		if _, stays := wanted[name]; !stays {
			step := room(len(name))
			step.Delete = append(step.Delete, []byte(name))
		}
	}
	return steps
}

// completeStates gives a cut what the source has left out of it, from the cut before. That may be
// nil. It reports whether nothing is missing.
func completeStates(cut, before *mirroring.Cut) bool {
	earlier := map[message.TopicID][]mirroring.CutPartition{}
	if before != nil {
		for _, t := range before.Topics {
			earlier[t.ID] = t.Partitions
		}
	}
	for _, t := range cut.Topics {
		for i, p := range t.Partitions {
			var had []mirroring.State
			if i < len(earlier[t.ID]) {
				had = earlier[t.ID][i].States
			}
			for n, s := range p.States {
				whole, ok := s.Completed(mirroring.StateOf(had, s.Group))
				if !ok {
					return false
				}
				p.States[n] = whole
			}
		}
	}
	return true
}
