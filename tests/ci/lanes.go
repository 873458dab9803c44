package main

import (
	"context"
	"slices"
)

// try is one run of a job.
type try struct {
	job  *job
	took times
	log  string
	err  error
	// late has the tests whose only fault was a limit of real time.
	late []test
	// isWrong is true if a test has failed before any interruption.
	isWrong bool
	// first is set in the second try, which repeats only the late tests of the first.
	first *try
}

// lanes returns the try's share of the machine. A second try has nothing beside it.
func (t *try) lanes() int {
	if t.first != nil {
		return lanes
	}
	return t.job.lanes
}

// nextTry returns the index of the waiting try that may start, or -1. A try overtakes a wider one
// only while another wide try is running. Otherwise single lanes would never become free together.
func nextTry(waiting, running []*try, hasPassed map[*job]bool) int {
	free := lanes
	for _, t := range running {
		free -= t.lanes()
	}
	isWideRunning := lanes-free > len(running)
	for i, t := range waiting {
		switch {
		case slices.ContainsFunc(t.job.setups, func(s *job) bool { return !hasPassed[s] }):
		case t.lanes() <= free:
			return i
		case !isWideRunning:
			return -1
		}
	}
	return -1
}

// runInLanes runs the jobs in order, and reports their final tries. A job is not reported if its
// setup has failed, or if it is interrupted before one of its tests has failed.
func runInLanes(ctx context.Context, jobs []*job, execute func(context.Context, *try), report func(*try)) {
	var waiting, running []*try
	for _, j := range jobs {
		waiting = append(waiting, &try{job: j})
	}
	hasPassed, ended := map[*job]bool{}, make(chan *try)
	for {
		if i := nextTry(waiting, running, hasPassed); i >= 0 && ctx.Err() == nil {
			t := waiting[i]
			waiting = slices.Delete(waiting, i, i+1)
			running = append(running, t)
			go func() {
				execute(ctx, t)
				ended <- t
			}()
			continue
		}
		if len(running) == 0 {
			return
		}
		t := <-ended
		running = slices.DeleteFunc(running, func(other *try) bool { return other == t })
		switch {
		case ctx.Err() != nil && !t.isWrong:
		case t.err == nil && len(t.late) > 0:
			waiting = append(waiting, &try{job: t.job, first: t})
		default:
			hasPassed[t.job] = t.err == nil
			report(t)
		}
	}
}
