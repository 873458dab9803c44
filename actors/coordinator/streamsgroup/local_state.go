package streamsgroup

import (
	"cmp"
	"slices"
)

// Members report how much of each task's state their process has on disk. A task without a member,
// as after a restart of the application, goes where it has the least to restore.

// localState is a process's copy of a task's state.
type localState struct {
	process *process
	// offset is the sum of its positions in the task's changelogs. It is positive.
	offset int64
}

// localStates has the copies of each task, the most complete first.
type localStates map[task][]localState

// findLocalStates returns what the members have reported. Any member of a process may report a
// task of its directory.
func findLocalStates(processes []*process) localStates {
	all := localStates{}
	for _, p := range processes {
		offsets := map[task]int64{}
		for _, w := range p.workers {
			for t, offset := range w.member.progress.offsets {
				if offset > offsets[t] && offset != unknownOffset {
					offsets[t] = offset
				}
			}
		}
		for t, offset := range offsets {
			all[t] = append(all[t], localState{p, offset})
		}
	}
	for _, copies := range all {
		slices.SortStableFunc(copies, func(a, b localState) int { return cmp.Compare(b.offset, a.offset) })
	}
	return all
}

// offsetAt returns how much of a task's state a process has; 0: none.
func (s localStates) offsetAt(t task, p *process) int64 {
	for _, state := range s[t] {
		if state.process == p {
			return state.offset
		}
	}
	return 0
}

// lead returns how much more the most complete copy of a task has than the next one.
func (s localStates) lead(t task) int64 {
	switch copies := s[t]; len(copies) {
	case 0:
		return 0
	case 1:
		return copies[0].offset
	default:
		return copies[0].offset - copies[1].offset
	}
}

// reluctance ranks the tasks of a member that has to give some up. The lowest leave first.
type reluctance int

const (
	warmerElsewhere reluctance = iota // a process that takes tasks has at least as much state
	warmElsewhere                     // such a process has less state
	coldEverywhere                    // neither the member nor such a process reports state
	warmOnlyHere
)

// sortForKeeping moves the tasks to the end whose state a process has that needs more tasks.
func (a *assignor) sortForKeeping(tasks []task) {
	if len(a.local) == 0 {
		return
	}
	kept := map[*worker]int{}
	for _, t := range tasks {
		kept[a.owner(t)]++
	}
	takes := map[*process]bool{}
	for _, w := range a.workers {
		if w.load()+kept[w] < a.quota+min(a.spare, 1) {
			takes[w.process] = true
		}
	}
	ranks := map[task]reluctance{}
	for _, t := range tasks {
		if w := a.owner(t); w != nil {
			ranks[t] = a.local.reluctance(t, w.process, takes)
		}
	}
	slices.SortStableFunc(tasks, func(x, y task) int { return cmp.Compare(ranks[y], ranks[x]) })
}

func (s localStates) reluctance(t task, owner *process, takes map[*process]bool) reluctance {
	own := s.offsetAt(t, owner)
	i := slices.IndexFunc(s[t], func(state localState) bool { return state.process != owner && takes[state.process] })
	switch {
	case i >= 0 && s[t][i].offset >= own:
		return warmerElsewhere
	case i >= 0:
		return warmElsewhere
	case own == 0:
		return coldEverywhere
	}
	return warmOnlyHere
}

// atLocalState returns a worker that can take a task, in the process with the most of its state
// above an offset; nil if there is none.
func (a *assignor) atLocalState(t task, above int64) *worker {
	for _, state := range a.local[t] {
		if w := leastLoaded(state.process.workers, t); state.offset > above && a.canTake(w, t) {
			return w
		}
	}
	return nil
}

// statePlacer makes tasks active at copies of their state.
type statePlacer struct {
	*assignor
	// placed are the tasks that it has placed. Only these may move again.
	placed map[task]bool
	// searched are the processes in which it has looked for room since it last found some.
	searched map[*process]bool
}

// placeAtLocalState assigns active tasks to processes with their state, and returns the others.
// Tasks that would lose most at their second best copy come first.
func (a *assignor) placeAtLocalState(tasks taskSet) taskSet {
	order := slices.Clone(tasks)
	slices.SortStableFunc(order, func(x, y task) int { return cmp.Compare(a.local.lead(y), a.local.lead(x)) })
	s := &statePlacer{a, map[task]bool{}, map[*process]bool{}}
	var left []task
	for _, t := range order {
		if s.place(t, 0) {
			s.placed[t] = true
			clear(s.searched)
		} else {
			left = append(left, t)
		}
	}
	return newTaskSet(left)
}

// place assigns a task to a copy above an offset. In a full process it replaces a task that has
// another copy, as with standby replicas, if that one loses less state than this one gains.
func (s *statePlacer) place(t task, above int64) bool {
	if w := s.atLocalState(t, above); w != nil {
		s.give(w, &w.active, t)
		return true
	}
	for _, state := range s.local[t] {
		p, gain := state.process, state.offset-above
		if gain <= 0 || s.searched[p] {
			continue
		}
		s.searched[p] = true
		for _, w := range p.workers {
			for i, other := range w.active {
				if s.placed[other] && s.place(other, max(s.local.offsetAt(other, p)-gain, 0)) {
					w.active[i] = t
					delete(p.tasks, other)
					p.tasks[t] = true
					return true
				}
			}
		}
	}
	return false
}
