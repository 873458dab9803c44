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

// runInLanes starts each job as soon as its setups have passed and its lanes are free, and reports
// the final tries. A job that is interrupted, or whose setup has failed, is not reported.
func runInLanes(ctx context.Context, jobs []*job, execute func(context.Context, *try), report func(*try)) {
	var waiting []*try
	for _, j := range jobs {
		waiting = append(waiting, &try{job: j})
	}
	free, hasPassed, ended := lanes, map[*job]bool{}, make(chan *try)
	canStart := func(t *try) bool {
		return t.lanes() <= free && !slices.ContainsFunc(t.job.setups, func(s *job) bool { return !hasPassed[s] })
	}
	for {
		if i := slices.IndexFunc(waiting, canStart); i >= 0 && ctx.Err() == nil {
			t := waiting[i]
			waiting = slices.Delete(waiting, i, i+1)
			free -= t.lanes()
			go func() {
				execute(ctx, t)
				ended <- t
			}()
			continue
		}
		if free == lanes {
			return
		}
		t := <-ended
		free += t.lanes()
		switch {
		case ctx.Err() != nil:
		case t.err == nil && len(t.late) > 0:
			waiting = append(waiting, &try{job: t.job, first: t})
		default:
			hasPassed[t.job] = t.err == nil
			report(t)
		}
	}
}
