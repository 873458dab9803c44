package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// printer writes plans, progress and results.
type printer struct {
	out    io.Writer
	asJSON bool
}

func namesOf(jobs []*job) []string {
	names := []string{}
	for _, j := range jobs {
		names = append(names, j.name)
	}
	return names
}

func (p printer) printList(title string, jobs []*job) {
	if len(jobs) > 0 {
		fmt.Fprintf(p.out, "\n%s (%d): %s\n", title, len(jobs), strings.Join(namesOf(jobs), " "))
	}
}

func (p printer) printPlan(plan, leftOut []*job) error {
	if p.asJSON {
		return json.NewEncoder(p.out).Encode(map[string]any{
			"jobs": namesOf(plan), "left_out": namesOf(leftOut), "seconds": int(costOf(plan))})
	}
	fmt.Fprintln(p.out, " elapsed     CPU  job")
	for _, j := range plan {
		note := map[role]string{fixed: " (always)", ungated: " (in no gate)", setup: " (setup)"}[j.role]
		fmt.Fprintf(p.out, "%v  %s%s\n", j.usual, j.name, note)
	}
	p.printList("Left out", leftOut)
	fmt.Fprintf(p.out, "\n%d jobs, about %.0f minutes\n", len(plan), costOf(plan)/60)
	return nil
}

// printTry prints a line for a job that has ended, and its log if it has failed or was late.
func (p printer) printTry(t *try, done, all int, elapsed time.Duration) {
	if t.err != nil || t.first != nil {
		log, _ := os.ReadFile(t.log) // if it could not be created, t.err has the reason
		fmt.Fprintf(p.out, "\n=== %s\n%s", t.job.name, log)
	}
	result := "ok"
	if t.err != nil {
		fmt.Fprintln(p.out, t.err)
		result = "FAILED"
	}
	fmt.Fprintf(p.out, "[%3d/%d %5.1f min] %-6s %s (%.0f s, CPU %.0f s)\n",
		done, all, elapsed.Minutes(), result, t.job.name, t.took.elapsed, t.took.cpu)
}

// printSummary returns an error unless every job of the plan has passed.
func (p printer) printSummary(plan, leftOut []*job, tries []*try, elapsed time.Duration) error {
	slices.SortFunc(tries, func(a, b *try) int { return cmp.Compare(b.took.elapsed, a.took.elapsed) })
	var failures []*job
	total, missing, passes := times{elapsed: elapsed.Seconds()}, slices.Clone(plan), 0
	fmt.Fprintln(p.out, "\n elapsed     CPU  the slowest jobs")
	for i, t := range tries {
		if i < 10 {
			fmt.Fprintf(p.out, "%v  %s\n", t.took, t.job.name)
		}
		total.cpu += t.took.cpu
		missing = slices.DeleteFunc(missing, func(j *job) bool { return j == t.job })
		if t.err != nil {
			failures = append(failures, t.job)
		} else if t.job.role != setup {
			passes++
		}
	}
	fmt.Fprintf(p.out, "%v  the whole run\n", total)
	p.printList("Left out, for .ci/run all", leftOut)
	p.printList("Not run, after an interruption or a failed setup", missing)
	p.printList("Failed", failures)
	fmt.Fprintf(p.out, "\njobs: %d passed, %d failed, %d skipped\n", passes, len(failures), len(leftOut)+len(missing))
	if len(failures)+len(missing) > 0 {
		return errors.New("the run has not passed")
	}
	return nil
}

// printStatus returns an error if a job is unfinished.
func (p printer) printStatus(open []standing, all int, since string) (err error) {
	if len(open) > 0 {
		err = fmt.Errorf("%d of %d jobs lack a pass since %s", len(open), all, since)
	}
	if p.asJSON {
		return errors.Join(err, json.NewEncoder(p.out).Encode(open))
	}
	for _, s := range open {
		detail := ""
		if s.State == failed {
			detail = fmt.Sprintf(" on %.8s, see %s", s.Last.Commit, s.Last.Log)
		} else if s.Last.Passed {
			detail = fmt.Sprintf(", last passed on %.8s", s.Last.Commit)
		}
		fmt.Fprintf(p.out, "%-8s %s%s\n", s.State, s.Job, detail)
	}
	if err == nil {
		fmt.Fprintf(p.out, "all %d jobs have passed since %s\n", all, since)
	}
	return err
}
