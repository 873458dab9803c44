package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// hangAfter ends a job that hangs. It allows for empty caches.
const hangAfter = 40 * time.Minute

// isLong is true if seeds and rounds run in full.
var isLong = os.Getenv("TROUPE_LONG") != ""

// amount returns the first value for a sample, and the second for a long run.
func amount(sample, full string) string {
	if isLong {
		return full
	}
	return sample
}

// executor runs single jobs.
type executor struct {
	// bin, logs and releases are folders.
	bin, logs, releases string
	allowedSkips        *regexp.Regexp
}

// execute runs a job, and completes its try.
func (e executor) execute(ctx context.Context, t *try) {
	if !isLong {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, hangAfter)
		defer cancel()
	}
	t.log = filepath.Join(e.logs, strings.ReplaceAll(t.job.name, "/", "-")+".log")
	log, err := os.OpenFile(t.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		t.err = err
		return
	}
	defer log.Close()
	sh, began := &shell{out: log, env: e.environment(t.job)}, time.Now()
	if t.job.script != "" {
		t.err = sh.run(ctx, log, "bash", "-euo", "pipefail", "-c", t.job.script)
	} else {
		t.err = e.runTests(ctx, sh, t)
	}
	t.took = times{time.Since(began).Seconds(), sh.cpu}
	if t.first != nil {
		t.took = t.first.took
	}
}

// environment returns a job's variables. A broker takes names that begin with TROUPE_ for settings,
// so each goes only where it is meant.
func (e executor) environment(j *job) []string {
	// Property tests draw the same cases for every change. With RAPID_SEED=0 they draw new ones.
	env := append([]string{"RAPID_SEED=1"}, os.Environ()...)
	env = slices.DeleteFunc(env, func(v string) bool { return strings.HasPrefix(v, "TROUPE_") })
	if j.script != "" {
		env = append(env, "BIN="+e.bin, fmt.Sprint("PORT=", j.port))
	} else {
		env = append(env, "TROUPE_CI=1", "TROUPE_TEST_BINARY="+e.bin+"/troupe", "TROUPE_RELEASES="+e.releases,
			"TROUPE_SHARED="+os.Getenv("TROUPE_SHARED"),
			// Without the first option, every command of a script would wait for a second.
			"GORACE=atexit_sleep_ms=0 log_path="+e.raceReports(j))
		if isLong && !j.isQuick && j.variant == plain {
			env = append(env, "TROUPE_FULL=all")
		}
	}
	for variable := range strings.FieldsSeq(j.env) {
		env = append(env, strings.ReplaceAll(variable, "$BIN", e.bin))
	}
	return env
}

// raceReports returns the prefix of the race detector's files. Tests kill the processes that they
// start, so only those files show a race there.
func (e executor) raceReports(j *job) string { return fmt.Sprintf("%s/race-%d", e.logs, j.port) }

func (e executor) runTests(ctx context.Context, sh *shell, t *try) error {
	j := *t.job
	if t.first != nil {
		j.tests = t.first.late
		j.hasAllTests = false
		j.isQuick = false
		sh.env = append(sh.env, "TROUPE_ALONE=1")
		fmt.Fprintln(sh.out, "second try:", j.tests)
	}
	all, err := sh.goTest(ctx, e.allowedSkips, j.testArguments())
	t.isWrong = all.hasFailedEarly
	reports, _ := filepath.Glob(e.raceReports(&j) + ".*")
	for _, path := range reports {
		report, _ := os.ReadFile(path)
		err = errors.Join(err, fmt.Errorf("%s:\n%s", path, report))
	}
	if err != nil || j.variant != plain {
		return err
	}
	if j.subtests != "" && all.deepest <= strings.Count(j.subtests, "/") {
		return fmt.Errorf("no subtest matches %s", j.subtests)
	}
	for _, test := range j.tests {
		if !all.ended[test.String()] {
			return fmt.Errorf("%s has not run", test)
		}
		if slices.Contains(all.late, test.String()) {
			t.late = append(t.late, test)
		}
	}
	return nil
}
