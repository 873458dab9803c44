package streamsgroup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
)

// task processes one partition of each topic that a subtopology reads.
type task struct {
	subtopology string
	partition   int32
}

func compareTasks(a, b task) int {
	return cmp.Or(strings.Compare(a.subtopology, b.subtopology), cmp.Compare(a.partition, b.partition))
}

// taskSet is sorted by compareTasks. It is never changed in place.
type taskSet []task

// newTaskSet sorts a list, which it takes over.
func newTaskSet(all []task) taskSet {
	slices.SortFunc(all, compareTasks)
	return slices.Compact(all)
}

func tasksOf(ids []kmsg.TaskIDs) taskSet {
	var all []task
	for _, one := range ids {
		for _, p := range one.Partitions {
			all = append(all, task{one.SubtopologyID, p})
		}
	}
	return newTaskSet(all)
}

func (s taskSet) has(t task) bool {
	_, found := slices.BinarySearchFunc(s, t, compareTasks)
	return found
}

func (s taskSet) overlaps(other taskSet) bool { return slices.ContainsFunc(s, other.has) }

func (s taskSet) minus(other taskSet) taskSet {
	if !s.overlaps(other) {
		return s
	}
	return slices.DeleteFunc(slices.Clone(s), other.has)
}

func (s taskSet) plus(other taskSet) taskSet { return newTaskSet(slices.Concat(s, other)) }

func (s taskSet) bySubtopology() [][]task {
	return membership.Runs(s, func(t task) string { return t.subtopology })
}

// ids returns the set as the protocol has it. It is never nil, which would mean no change.
func (s taskSet) ids() []kmsg.TaskIDs {
	all := []kmsg.TaskIDs{}
	for _, run := range s.bySubtopology() {
		one := kmsg.TaskIDs{SubtopologyID: run[0].subtopology}
		for _, t := range run {
			one.Partitions = append(one.Partitions, t.partition)
		}
		all = append(all, one)
	}
	return all
}

// assignment has the tasks that a member runs, and those of whose state it keeps a copy: as a
// standby replica, or to warm up until it can run them.
type assignment struct{ active, standby, warmup taskSet }

func (a assignment) isEmpty() bool { return len(a.active)+len(a.standby)+len(a.warmup) == 0 }

func (a assignment) equal(b assignment) bool {
	return slices.Equal(a.active, b.active) && slices.Equal(a.standby, b.standby) && slices.Equal(a.warmup, b.warmup)
}

func (a assignment) overlaps(b assignment) bool {
	return a.active.overlaps(b.active) || a.standby.overlaps(b.standby) || a.warmup.overlaps(b.warmup)
}

func (a assignment) minus(b assignment) assignment {
	return assignment{a.active.minus(b.active), a.standby.minus(b.standby), a.warmup.minus(b.warmup)}
}

func (a assignment) plus(b assignment) assignment {
	return assignment{a.active.plus(b.active), a.standby.plus(b.standby), a.warmup.plus(b.warmup)}
}

// withoutCopiesOf returns the assignment without standby and warm-up tasks for some tasks.
func (a assignment) withoutCopiesOf(tasks taskSet) assignment {
	return a.minus(assignment{standby: tasks, warmup: tasks})
}

// without returns the assignment without some tasks in any role.
func (a assignment) without(tasks taskSet) assignment {
	return a.minus(assignment{tasks, tasks, tasks})
}

func (a assignment) describe() kmsg.StreamsAssignment {
	return kmsg.StreamsAssignment{ActiveTasks: a.active.ids(), StandbyTasks: a.standby.ids(),
		WarmupTasks: a.warmup.ids()}
}
