package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/pflag"
)

// command is one call of .ci/run.
type command struct {
	printer
	// cache is the user's cache folder.
	cache                       string
	names                       []string
	since                       string
	isAll, plan, status, record bool
}

func parseCommand(out io.Writer, args []string) (c command, err error) {
	c.out = out
	flags := pflag.NewFlagSet(".ci/run", pflag.ContinueOnError)
	flags.BoolVar(&c.plan, "plan", false, "")
	flags.BoolVar(&c.asJSON, "json", false, "")
	c.isAll = len(args) > 0 && args[0] == "all"
	if c.isAll {
		args = args[1:]
		flags.StringVar(&c.since, "since", "HEAD", "")
		flags.BoolVar(&c.status, "status", false, "")
		flags.BoolVar(&c.record, "record", false, "")
	}
	if err := flags.Parse(args); err != nil {
		return c, fmt.Errorf("%w: %w", err, errUsage)
	}
	if c.asJSON && !c.plan && !c.status {
		return c, fmt.Errorf("--json needs --plan or --status: %w", errUsage)
	}
	c.names = flags.Args()
	c.cache, err = os.UserCacheDir()
	return c, err
}

func (c command) outcomesFile() string {
	return filepath.Join(c.cache, "troupe-ci", amount("results", "long-results")+".jsonl")
}

// runJobs does what the arguments of .ci/run ask for, in the working directory.
func runJobs(ctx context.Context, out io.Writer, jobs []*job, args []string) error {
	c, err := parseCommand(out, args)
	if err != nil {
		return err
	}
	if c.record {
		saved, err := readOutcomes(c.outcomesFile())
		if err != nil {
			return err
		}
		return recordTimes(jobs, saved)
	}
	tests, err := findTests()
	if err != nil {
		return err
	}
	setUsualTimes(jobs)
	if err := resolve(jobs, tests); err != nil {
		return err
	}
	jobs, err = named(jobs, c.names)
	switch {
	case err != nil:
		return err
	case c.isAll:
		return c.runAll(ctx, widestFirst(jobs))
	case len(c.names) > 0:
		return c.run(ctx, withSetups(nil, widestFirst(jobs)...), nil)
	}
	plan := planGate(jobs, recentChanges(), git("log", "-1", "--format=%cs"))
	leftOut := slices.DeleteFunc(jobs, func(j *job) bool { return slices.Contains(plan, j) })
	return c.run(ctx, withSetups(nil, widestFirst(plan)...), leftOut)
}

// named returns the jobs with these names or in these groups; without names, all but the setups.
func named(jobs []*job, names []string) ([]*job, error) {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool {
		isNamed := slices.ContainsFunc(names, func(name string) bool { return isWithin(j.name, name) })
		return j.role == setup || (len(names) > 0 && !isNamed)
	})
	for _, name := range names {
		if !slices.ContainsFunc(jobs, func(j *job) bool { return isWithin(j.name, name) }) {
			return nil, fmt.Errorf("there is no job %q; --plan lists them: %w", name, errUsage)
		}
	}
	return jobs, nil
}

// widestFirst orders jobs so that the small ones fill the lanes that the others leave.
func widestFirst(jobs []*job) []*job {
	return slices.SortedStableFunc(slices.Values(jobs), func(a, b *job) int {
		return cmp.Or(b.lanes-a.lanes, cmp.Compare(b.usual.elapsed, a.usual.elapsed))
	})
}

// runAll runs the jobs that lack a pass, and fails if any still does.
func (c command) runAll(ctx context.Context, jobs []*job) error {
	open, err := c.unfinished(jobs)
	if err != nil {
		return err
	}
	var runErr error
	if !c.status {
		var plan []*job
		for _, s := range open {
			plan = withSetups(plan, s.job)
		}
		runErr = c.run(ctx, plan, nil)
		open, err = c.unfinished(jobs)
		if c.plan || err != nil {
			return errors.Join(runErr, err)
		}
	}
	return errors.Join(runErr, c.printStatus(open, len(jobs), c.since))
}

func (c command) unfinished(jobs []*job) ([]standing, error) {
	code, err := lineageSince(c.since)
	if err != nil {
		return nil, err
	}
	saved, err := readOutcomes(c.outcomesFile())
	return unfinished(jobs, saved, code), err
}

// run runs a plan. It saves the outcomes for as long as the checkout equals its commit.
func (c command) run(ctx context.Context, plan, leftOut []*job) error {
	if c.plan {
		return c.printPlan(plan, leftOut)
	}
	e, err := c.newExecutor()
	if err != nil {
		return err
	}
	defer os.RemoveAll(e.bin)
	fmt.Fprintf(c.out, "%d jobs, about %.0f minutes, logs in %s\n", len(plan), costOf(plan)/60, e.logs)
	commit, tree, began := git("rev-parse", "HEAD"), committedTree(), time.Now()
	var tries []*try
	runInLanes(ctx, plan, e.execute, func(t *try) {
		tries = append(tries, t)
		c.printTry(t, len(tries), len(plan), time.Since(began))
		// "all" has a checkout of its own, in which only tests leave files.
		if tree != "" && !c.isAll && tree != committedTree() {
			tree = ""
		}
		if tree != "" && t.job.role != setup {
			o := outcome{Job: t.job.name, Commit: commit, Tree: tree, Ended: time.Now(), Passed: t.err == nil,
				Elapsed: t.took.elapsed, CPU: t.took.cpu, Log: t.log}
			err = errors.Join(err, o.save(c.outcomesFile()))
		}
	})
	return errors.Join(err, c.printSummary(plan, leftOut, tries, time.Since(began)))
}

func (c command) newExecutor() (e executor, _ error) {
	skips, err := os.ReadFile(skipsFile)
	if err != nil {
		return e, err
	}
	e.allowedSkips, err = parseSkips(string(skips), os.Getenv("TROUPE_SHARED") != "")
	if err != nil {
		return e, err
	}
	e.releases = filepath.Join(c.cache, "troupe-releases")
	e.logs = filepath.Join(c.cache, "troupe-ci", "logs", time.Now().Format("20060102-150405.000"))
	if err := os.MkdirAll(e.logs, 0o755); err != nil {
		return e, err
	}
	e.bin, err = os.MkdirTemp("", "troupe-ci-")
	return e, err
}
