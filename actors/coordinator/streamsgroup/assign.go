package streamsgroup

import (
	"cmp"
	"slices"
)

// worker is a member while a target is computed.
type worker struct {
	member          *member
	process         *process
	active, standby []task
}

func (w *worker) load() int { return len(w.active) + len(w.standby) }

// process is an instance of the application. It has each task at most once, in either role.
type process struct {
	workers []*worker
	tasks   map[task]bool
}

// assignor computes one target.
type assignor struct {
	workers []*worker
	// had has the workers with a task in the previous target. The one that warms it up comes
	// first, and then the one that ran it.
	had   map[task][]*worker
	local localStates
	// A worker can take a task while its load is below quota. spare of them can take one more.
	quota, spare int
}

// assign returns the targets of members. Their numbers of active tasks differ by at most one, also
// if only stateful tasks count. Within that bound a task stays with its member, or else goes where
// its state is. Each stateful task gets standby replicas in other processes, as far as there are
// any.
func assign(l *layout, members []*member, standbys int) map[*member]assignment {
	if len(members) == 0 {
		return nil
	}
	a := &assignor{had: map[task][]*worker{}}
	var processes []*process
	byID := map[string]*process{}
	for _, m := range members {
		if byID[m.process] == nil {
			byID[m.process] = &process{tasks: map[task]bool{}}
			processes = append(processes, byID[m.process])
		}
		w := &worker{member: m, process: byID[m.process]}
		w.process.workers = append(w.process.workers, w)
		a.workers = append(a.workers, w)
		for _, t := range m.target.active {
			a.had[t] = slices.Insert(a.had[t], 0, w)
		}
		for _, t := range m.target.standby {
			a.had[t] = append(a.had[t], w)
		}
	}
	for _, w := range a.workers {
		for _, t := range w.member.target.warmup {
			a.had[t] = slices.Insert(a.had[t], 0, w)
		}
	}
	a.local = findLocalStates(processes)
	a.assignActive(l.stateful)
	a.assignActive(l.stateless)
	a.assignStandbys(l.stateful, min(standbys, len(processes)-1))
	targets := map[*member]assignment{}
	for _, w := range a.workers {
		targets[w.member] = assignment{active: newTaskSet(w.active), standby: newTaskSet(w.standby)}
	}
	return targets
}

// setQuota spreads the present load and more tasks evenly.
func (a *assignor) setQuota(more int) {
	for _, w := range a.workers {
		more += w.load()
	}
	a.quota = more / len(a.workers)
	a.spare = more % len(a.workers)
	for _, w := range a.workers {
		if w.load() > a.quota {
			a.spare--
		}
	}
}

func (a *assignor) canTake(w *worker, t task) bool {
	return w != nil && !w.process.tasks[t] && (w.load() < a.quota || w.load() == a.quota && a.spare > 0)
}

// give adds a task to one of a worker's lists.
func (a *assignor) give(w *worker, list *[]task, t task) {
	if w.load() == a.quota {
		a.spare--
	}
	*list = append(*list, t)
	w.process.tasks[t] = true
}

func (a *assignor) assignActive(tasks taskSet) {
	a.setQuota(len(tasks))
	// A member that must give up tasks keeps some of each subtopology.
	rest := slices.Clone(tasks)
	slices.SortStableFunc(rest, func(x, y task) int { return cmp.Compare(x.partition, y.partition) })
	a.sortForKeeping(rest)
	place := func(choose func(task) *worker) {
		var left []task
		for _, t := range rest {
			if w := choose(t); a.canTake(w, t) {
				a.give(w, &w.active, t)
			} else {
				left = append(left, t)
			}
		}
		rest = newTaskSet(left)
	}
	place(a.owner)
	place(a.nearState)
	rest = a.placeAtLocalState(rest)
	place(func(t task) *worker { return leastLoaded(a.workers, t) })
}

// owner returns the worker that warms a task up, or else the one that ran it; nil if there is none.
func (a *assignor) owner(t task) *worker {
	if had := a.had[t]; len(had) > 0 && !had[0].member.target.standby.has(t) {
		return had[0]
	}
	return nil
}

func (a *assignor) assignStandbys(tasks taskSet, replicas int) {
	a.setQuota(len(tasks) * replicas)
	var rest []task
	for _, t := range tasks {
		for range replicas {
			if w := a.nearState(t); w != nil {
				a.give(w, &w.standby, t)
			} else {
				rest = append(rest, t)
			}
		}
	}
	var cold []task
	for _, t := range rest {
		if w := a.atLocalState(t, 0); w != nil {
			a.give(w, &w.standby, t)
		} else {
			cold = append(cold, t)
		}
	}
	for _, t := range cold {
		w := leastLoaded(a.workers, t)
		a.give(w, &w.standby, t)
	}
}

// nearState returns a worker that can take a task, and has had it or shares a process with one that
// has; nil if there is none.
func (a *assignor) nearState(t task) *worker {
	for _, w := range a.had[t] {
		if a.canTake(w, t) {
			return w
		}
		if other := leastLoaded(w.process.workers, t); a.canTake(other, t) {
			return other
		}
	}
	return nil
}

// leastLoaded returns the worker with the fewest tasks whose process lacks a task; nil if there is
// none. Of several it is one whose process has the fewest tasks for each worker.
func leastLoaded(workers []*worker, t task) (best *worker) {
	for _, w := range workers {
		isLighter := best == nil || w.load() < best.load() ||
			w.load() == best.load() && len(w.process.tasks)*len(best.process.workers) < len(best.process.tasks)*len(w.process.workers)
		if isLighter && !w.process.tasks[t] {
			best = w
		}
	}
	return best
}
