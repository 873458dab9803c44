package main

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// lanes is the number of ordinary jobs that run side by side. Most tests wait a lot, so it is one
// more than the cores for which the gate is planned.
const lanes, cores = 3, 2

// role decides when a job runs.
type role int

const (
	// chosen jobs are in the gate if their folders have changed, or if it is their turn.
	chosen role = iota
	// fixed jobs are in every gate.
	fixed
	// ungated jobs run only with all others or by name, since their setups take too long for a gate.
	ungated
	// setup jobs install or compile something. They run before the jobs that need them.
	setup
)

// variant is a way to compile and run tests. In each variant, a test belongs to the first job that
// matches it.
type variant int

const (
	plain variant = iota
	race
	// raceInBinary has the race detector only in the program that the tests start.
	raceInBinary
	// synctests lets the virtual clock move while franz-go holds a lock, so no seed is skipped.
	synctests
)

// job is a row of the table. Its lists are separated by blanks.
type job struct {
	name string
	role role
	// script is a command for bash, with $BIN for the folder of built programs and $PORT for two
	// ports of its own. A job without a script runs its tests.
	script string

	// packages are the folders of the job's tests. "/..." includes the folders below.
	packages string
	// run and skip are regular expressions that narrow those tests by their top-level names.
	run, skip string
	// subtests is a pattern of "go test -run". A later job must have the rest of the same test.
	subtests   string
	variant    variant
	isQuick    bool
	env, flags string

	// needs are setup jobs. A setup job is also needed by the tests that reach one of its callers.
	needs, callers string
	// watches are the folders whose changes bring the job into the gate, besides its packages.
	watches string
	// lanes is the job's share of the machine; 0 means 1.
	lanes int
	// usual is from seconds.txt, unless it depends on what is compiled already or exceeds the limit.
	usual times

	// resolve sets the remaining fields.
	tests []test
	// hasAllTests is true if the job's packages have no other tests.
	hasAllTests bool
	// givenAway has the patterns of the subtests that earlier jobs run.
	givenAway []string
	// setups has every setup job that must pass first, also the indirect ones.
	setups []*job
	port   int
}

func isWithin(path, folder string) bool {
	rest, ok := strings.CutPrefix(path, folder)
	return folder == "." || (ok && (rest == "" || rest[0] == '/'))
}

func (j *job) hasPackage(folder string) bool {
	for pattern := range strings.FieldsSeq(j.packages) {
		if top, isTree := strings.CutSuffix(pattern, "/..."); top == folder || (isTree && isWithin(folder, top)) {
			return true
		}
	}
	return false
}

// watched returns the folders and files whose changes concern the job.
func (j *job) watched() []string {
	return strings.Fields(strings.ReplaceAll(j.packages, "/...", "") + " " + j.watches)
}

// claim identifies a test in a variant.
type claim struct {
	variant
	folder, name string
}

// resolve gives the jobs their tests and setups. It fails for a test that belongs to no job, and
// for a job without tests.
func resolve(jobs []*job, tests []test) error {
	var faults []error
	taken, parts := map[claim]bool{}, map[claim][]string{}
	for i, j := range jobs {
		j.lanes = cmp.Or(j.lanes, 1)
		j.port = 9292 + 2*i // below the ports that tests draw
		j.claimTests(tests, taken, parts)
		if j.script == "" && len(j.tests) == 0 {
			faults = append(faults, fmt.Errorf("the job %s has no test", j.name))
		}
		faults = append(faults, j.findSetups(jobs[:i]))
	}
	for _, t := range tests {
		home := plain
		if t.tag == "synctests" {
			home = synctests
		}
		if !taken[claim{home, t.folder, t.name}] {
			faults = append(faults, fmt.Errorf("%s belongs to no job: add it to tests/ci/table.go", t))
		}
	}
	return errors.Join(faults...)
}

func (j *job) claimTests(tests []test, taken map[claim]bool, parts map[claim][]string) {
	run, skip := regexp.MustCompile(j.run), regexp.MustCompile(cmp.Or(j.skip, "^$"))
	j.hasAllTests = true
	for _, t := range tests {
		isBuilt := t.tag != unknownTag && (t.tag != "synctests" || j.variant == synctests)
		if !isBuilt || !j.hasPackage(t.folder) {
			continue
		}
		c := claim{j.variant, t.folder, t.name}
		if taken[c] || !run.MatchString(t.name) || skip.MatchString(t.name) || (j.isQuick && !t.isQuick()) {
			j.hasAllTests = false
			continue
		}
		j.tests = append(j.tests, t)
		j.givenAway = append(j.givenAway, parts[c]...)
		if j.subtests == "" {
			taken[c] = true
		} else {
			parts[c] = append(parts[c], "^"+t.name+"$/"+j.subtests)
		}
	}
}

// findSetups looks up the job's needs among the earlier jobs. Tests need at least the setups that
// are named "base".
func (j *job) findSetups(earlier []*job) error {
	needs := strings.Fields(j.needs)
	for _, other := range earlier {
		isCalled := slices.ContainsFunc(strings.Fields(other.callers), func(caller string) bool {
			return slices.ContainsFunc(j.tests, func(t test) bool { return slices.Contains(t.calls, caller) })
		})
		isBase := j.role != setup && isWithin(other.name, "base")
		if other.role == setup && (isCalled || isBase || slices.Contains(needs, other.name)) {
			j.setups = withSetups(j.setups, other)
			needs = slices.DeleteFunc(needs, func(need string) bool { return need == other.name })
		}
	}
	if len(needs) > 0 {
		return fmt.Errorf("the job %s needs %s, which no earlier job sets up", j.name, needs)
	}
	return nil
}

// withSetups returns a longer list, in which each job stands once and after its setups.
func withSetups(list []*job, more ...*job) []*job {
	list = slices.Clip(list)
	for _, j := range more {
		if !slices.Contains(list, j) {
			list = append(withSetups(list, j.setups...), j)
		}
	}
	return list
}

// buildFlags replace the tags of .ci/env. Without inlining, packages compile for the race detector
// in half the time.
var buildFlags = map[variant][]string{
	plain:        {"-tags=pebblegozstd,integration"},
	race:         {"-tags=pebblegozstd,integration", "-race", "-gcflags=all=-dwarf=false -l"},
	raceInBinary: {"-tags=pebblegozstd,integration"},
	synctests:    {"-tags=pebblegozstd,integration,synctests"},
}

// testArguments returns the arguments of "go test". Linters have jobs of their own.
func (j *job) testArguments() []string {
	args := []string{"-vet=off", "-timeout", amount("12m", "0"), "-p", fmt.Sprint(j.lanes)}
	if j.isQuick {
		return append(args, "-skip", j.skip, "./...")
	}
	var folders, names []string
	for _, t := range j.tests {
		folders = append(folders, "./"+t.folder)
		names = append(names, t.name)
	}
	if !j.hasAllTests || j.subtests != "" {
		args = append(args, "-run", strings.TrimSuffix("^("+strings.Join(names, "|")+")$/"+j.subtests, "/"))
	}
	if len(j.givenAway) > 0 {
		args = append(args, "-skip", strings.Join(j.givenAway, "|"))
	}
	return slices.Concat(buildFlags[j.variant], args, slices.Compact(folders), strings.Fields(j.flags))
}
