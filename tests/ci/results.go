package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/tests/long"
)

// event is a line of "go test -json".
type event struct {
	Action, Package, Test, Output, Key, Value string
	Elapsed                                   float64
}

// results follows the events of one go test, and prints what has gone wrong.
type results struct {
	out          io.Writer
	allowedSkips *regexp.Regexp
	packages     map[string]*packageRun
	// late has "FOLDER TEST" for each top-level test that has passed, but missed a time limit.
	late []string
	// tests has a line for each test and subtest that has taken a second or more.
	tests []string
	// ended has "FOLDER TEST" for each test that has a result and was not left to another tier.
	ended map[string]bool
	// deepest is the greatest number of slashes in the name of a test that has passed.
	deepest                 int
	passed, failed, skipped int
	// hasFailedEarly is true if a test has failed before an interruption, which can fail tests too.
	hasFailedEarly bool
}

// packageRun is one run of a test binary.
type packageRun struct {
	result string
	times  times
	// open has the tests that have not ended. The empty name is the package itself.
	open map[string]*testRun
}

type testRun struct {
	output strings.Builder
	isLate bool
	// isLong marks a test that runs in the integration tier only.
	isLong bool
}

func newResults(out io.Writer, allowedSkips *regexp.Regexp) *results {
	return &results{out: out, allowedSkips: allowedSkips, packages: map[string]*packageRun{}, ended: map[string]bool{}}
}

func (p *packageRun) test(name string) *testRun {
	if p.open[name] == nil {
		p.open[name] = &testRun{}
	}
	return p.open[name]
}

// folderOf returns the folder of a package of this module.
func folderOf(importPath string) string {
	return cmp.Or(strings.TrimLeft(strings.TrimPrefix(importPath, module), "/"), ".")
}

// read consumes all events. After an error it closes the pipe, so that go test cannot block on it.
func (r *results) read(ctx context.Context, events io.ReadCloser) error {
	for decoder := json.NewDecoder(events); decoder.More(); {
		var e event
		if err := decoder.Decode(&e); err != nil {
			return errors.Join(err, events.Close())
		}
		r.apply(e)
		if ctx.Err() == nil {
			r.hasFailedEarly = r.failed > 0
		}
	}
	return nil
}

func (r *results) apply(e event) {
	if e.Package == "" {
		fmt.Fprint(r.out, e.Output) // of the compiler
		return
	}
	folder := folderOf(e.Package)
	if r.packages[folder] == nil {
		r.packages[folder] = &packageRun{open: map[string]*testRun{}}
	}
	p := r.packages[folder]
	switch e.Action {
	case "output":
		if seconds, ok := strings.CutPrefix(e.Output, cpuPrefix); ok {
			p.times.cpu, _ = strconv.ParseFloat(strings.TrimSpace(seconds), 64) // measure wrote it
			return
		}
		p.test(e.Test).output.WriteString(e.Output)
	case "attr":
		r.noteAttribute(p, folder, e)
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(p, folder, e)
			return
		}
		r.endTest(folder+" "+e.Test, p.test(e.Test), e)
		delete(p.open, e.Test)
	}
}

func (r *results) noteAttribute(p *packageRun, folder string, e event) {
	switch e.Key {
	case long.Late:
		top, _, _ := strings.Cut(e.Test, "/")
		p.test(top).isLate = true
		fmt.Fprintf(r.out, "--- LATE: %s %s: %s\n", folder, e.Test, e.Value)
	case long.Tier:
		p.test(e.Test).isLong = true
	}
}

// endPackage prints a package's result. After a panic or a timeout, the tests that have not ended
// have the cause in their output.
func (r *results) endPackage(p *packageRun, folder string, e event) {
	p.result = e.Action
	p.times.elapsed = e.Elapsed
	switch e.Action {
	case "pass":
		fmt.Fprintf(r.out, "ok  \t%s\t%.3fs\n", folder, e.Elapsed)
	case "fail":
		for _, name := range slices.Backward(slices.Sorted(maps.Keys(p.open))) {
			fmt.Fprint(r.out, p.open[name].output.String())
		}
	}
}

func (r *results) endTest(name string, test *testRun, e event) {
	if e.Elapsed >= 1 {
		r.tests = append(r.tests, fmt.Sprintf("%8.1f  %s", e.Elapsed, name))
	}
	r.ended[name] = !test.isLong
	switch {
	case e.Action == "pass":
		r.passed++
		r.deepest = max(r.deepest, strings.Count(e.Test, "/"))
		if test.isLate {
			r.late = append(r.late, name)
		}
	case e.Action == "fail":
		r.failed++
		fmt.Fprint(r.out, test.output.String())
	case test.isLong || r.allowedSkips.MatchString(name):
		r.skipped++
	default:
		r.failed++
		fmt.Fprintf(r.out, "%s--- FAIL: %s: this skip is not listed in %s\n", &test.output, name, skipsFile)
	}
}

// conclude prints the counts. A run without any test fails too: its pattern is probably outdated.
func (r *results) conclude() error {
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.passed, r.failed, r.skipped)
	switch {
	case r.failed > 0:
		return errors.New("tests have failed")
	case r.passed == 0:
		return errors.New("no test has run")
	}
	return nil
}
