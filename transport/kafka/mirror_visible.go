package kafka

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// visibleMirrors leaves out the topics and groups that the client may not describe, and then also
// the texts of the mirror's problems, which can name them.
func (v viewer) visibleMirrors(all []protocol.MirrorStatus) []protocol.MirrorStatus {
	for i := range all {
		m := &all[i]
		whole := len(m.Topics) + len(m.Groups)
		m.Topics = slices.DeleteFunc(slices.Clone(m.Topics), func(t protocol.MirrorTopicStatus) bool {
			return !v.maySee(kmsg.ACLResourceTypeTopic, t.Name)
		})
		m.Groups = slices.DeleteFunc(slices.Clone(m.Groups), func(g protocol.MirrorGroupStatus) bool {
			return !v.maySee(kmsg.ACLResourceTypeGroup, g.Name)
		})
		m.Ends = slices.DeleteFunc(slices.Clone(m.Ends), func(e protocol.MirrorEnd) bool {
			return !v.maySee(kmsg.ACLResourceTypeTopic, e.Topic)
		})
		m.Gaps = v.visibleGaps(m.Gaps, len(m.Topics)+len(m.Groups) == whole)
		if len(m.Topics)+len(m.Groups) < whole && len(m.Problems) > 0 {
			m.Problems = []string{"something is not being copied: the cause needs the right to describe all of the mirror's topics and groups"}
		}
	}
	return all
}

// visibleCut leaves out the topics and groups that the client may not describe. withVisibleState
// must follow it.
func (v viewer) visibleCut(whole *mirroring.Cut) *mirroring.Cut {
	if v.policy == nil {
		return whole
	}
	cut, visible := &mirroring.Cut{Time: whole.Time}, map[string]bool{}
	for _, t := range whole.Topics {
		visible[t.Name] = v.maySee(kmsg.ACLResourceTypeTopic, t.Name)
		if !visible[t.Name] {
			continue
		}
		cut.Topics = append(cut.Topics, t)
	}
	for _, g := range whole.Groups {
		if v.maySee(kmsg.ACLResourceTypeGroup, g.Name) {
			g.Offsets = slices.DeleteFunc(slices.Clone(g.Offsets), func(o backup.Offset) bool {
				return !visible[o.Topic]
			})
			cut.Groups = append(cut.Groups, g)
		}
	}
	return cut
}

// withVisibleState returns a cut with the states and settings that the client may read, and does
// not have from the cut of a time. visible is the result of visibleCut for whole.
func (v viewer) withVisibleState(visible, whole *mirroring.Cut, known time.Time) *mirroring.Cut {
	cut := &mirroring.Cut{Time: visible.Time, Groups: visible.Groups, Topics: slices.Clone(visible.Topics)}
	for i := range cut.Topics {
		t := &cut.Topics[i]
		if !slices.ContainsFunc(t.Partitions, func(p mirroring.CutPartition) bool { return len(p.States) > 0 }) {
			continue
		}
		reads := v.may(kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, t.Name)
		t.HidesStates = !reads
		t.Partitions = slices.Clone(t.Partitions)
		for index, p := range t.Partitions {
			var states []mirroring.State
			for _, s := range p.States {
				if reads && (s.Group == "" || v.maySee(kmsg.ACLResourceTypeGroup, s.Group)) {
					states = append(states, s.After(known))
				}
			}
			t.Partitions[index].States = states
		}
	}
	for _, g := range whole.GroupSettings {
		if !v.may(kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeGroup, g.Group) {
			g.Values = nil
		}
		if v.maySee(kmsg.ACLResourceTypeGroup, g.Group) {
			cut.GroupSettings = append(cut.GroupSettings, g)
		}
	}
	return cut
}
