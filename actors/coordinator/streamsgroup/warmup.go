package streamsgroup

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// A task that moves to another process stands still until its state is restored there. With warm-up
// tasks it stays with its member, while its next member copies the state. A new epoch begins when
// that copy has caught up, and the task then moves.
//
// Only a task that runs is held back. One whose member has left moves at once, and so does one
// whose next member reports no lag for it.

// warmingInterval is the heartbeat interval while a group has warm-up tasks. Each move takes
// several heartbeats, and further moves wait for it.
const warmingInterval = time.Second

// progress is what a member has reported about its copies of state.
type progress struct {
	// isReported is set if its client reports progress, as those from Kafka 4.4 on do.
	isReported bool
	// offsets and ends are the sums of each task's positions in its changelogs, and of their ends.
	offsets, ends map[task]int64
	// since is when the member last got a warm-up task.
	since time.Time
}

// update takes the reports of a heartbeat, as far as they are about tasks with state.
func (p *progress) update(q *kmsg.StreamsGroupHeartbeatRequest, stateful taskSet) {
	read := func(reported []kmsg.TaskOffset, before map[task]int64) map[task]int64 {
		if reported == nil {
			return before
		}
		all := map[task]int64{}
		for _, o := range reported {
			if i, found := slices.BinarySearchFunc(stateful, task{o.SubtopologyID, o.Partition}, compareTasks); found {
				all[stateful[i]] = o.Offset
			}
		}
		return all
	}
	p.isReported = q.Version >= 1
	p.offsets = read(q.TaskOffsets, p.offsets)
	p.ends = read(q.TaskEndOffsets, p.ends)
}

// unknownOffset is what a client reports for an offset that it does not know yet.
const unknownOffset = 1<<63 - 1

// isWarm reports whether a member has a warm-up task that can become active: it has caught up, or
// its lag is still unknown after two intervals between reports.
func (m *member) isWarm(t task, now time.Time, s setting.Warmups) bool {
	if !m.assigned.warmup.has(t) {
		return false
	}
	offset := max(m.progress.offsets[t], 0)
	end, hasEnd := m.progress.ends[t]
	if !hasEnd || end == unknownOffset || offset == unknownOffset {
		return now.Sub(m.progress.since) >= 2*s.ReportInterval
	}
	return max(end, 0)-offset <= s.AcceptableLag
}

func (g *Group) warmups(e membership.Env) setting.Warmups {
	return e.Layers.StreamsWarmups(e.Image.Config(message.ResourceGroup, g.name))
}

// endWarmups begins a new epoch if a warm-up task of a member is to end.
func (g *Group) endWarmups(e membership.Env, m *member) {
	s := g.warmups(e)
	ends := func(t task) bool { return s.Replicas == 0 || m.isWarm(t, e.Now, s) }
	if g.epoch == g.targetEpoch && slices.ContainsFunc(m.target.warmup, ends) {
		g.bumpEpoch(e)
		g.updateTarget(e)
	}
}

// move is a task with state that a new target takes to another process.
type move struct {
	task     task
	from, to *member
}

// deferMoves changes new targets so that tasks stay where they run until their state is copied. The
// first of these tasks become warm-up tasks, and the others wait for their turn.
func (g *Group) deferMoves(e membership.Env, members []*member, targets map[*member]assignment) {
	s := g.warmups(e)
	if s.Replicas == 0 {
		return
	}
	processes := map[string][]*member{}
	for _, m := range members {
		processes[m.process] = append(processes[m.process], m)
	}
	// The changes are collected, since each change of a target copies it.
	copies, lost := map[string][]task{}, map[*member][]task{}
	kept, warming := map[*member][]task{}, map[*member][]task{}
	free := s.Replicas
	for _, v := range g.moves(members, targets) {
		hasState := func(m *member) bool { return m.assigned.standby.has(v.task) || m.isWarm(v.task, e.Now, s) }
		if slices.ContainsFunc(processes[v.to.process], hasState) {
			continue
		}
		copies[v.from.process] = append(copies[v.from.process], v.task)
		kept[v.from] = append(kept[v.from], v.task)
		lost[v.to] = append(lost[v.to], v.task)
		if free > 0 {
			warming[v.to] = append(warming[v.to], v.task)
			free--
		}
	}
	for _, m := range members {
		rest := targets[m].withoutCopiesOf(newTaskSet(copies[m.process])).without(newTaskSet(lost[m]))
		targets[m] = rest.plus(assignment{active: newTaskSet(kept[m]), warmup: newTaskSet(warming[m])})
	}
}

// moves returns the moves of running tasks to members that can warm up. Those that are warming up
// already come first.
func (g *Group) moves(members []*member, targets map[*member]assignment) []move {
	runs := map[task]*member{}
	for _, m := range members {
		for _, t := range m.assigned.active {
			if m.target.active.has(t) && g.layout.stateful.has(t) {
				runs[t] = m
			}
		}
	}
	var begun, others []move
	for _, to := range members {
		for _, t := range targets[to].active {
			switch from := runs[t]; {
			case from == nil, from.process == to.process:
			case to.target.warmup.has(t):
				begun = append(begun, move{t, from, to})
			case to.progress.isReported, to.isAway():
				others = append(others, move{t, from, to})
			}
		}
	}
	return append(begun, others...)
}

func (g *Group) hasWarmups() bool {
	return slices.ContainsFunc(g.members, func(m *member) bool { return len(m.target.warmup) > 0 })
}

func describeOffsets(offsets map[task]int64) (all []kmsg.TaskOffset) {
	for _, t := range slices.SortedFunc(maps.Keys(offsets), compareTasks) {
		all = append(all, kmsg.TaskOffset{SubtopologyID: t.subtopology, Partition: t.partition, Offset: offsets[t]})
	}
	return all
}
