package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
)

var treeTests = sync.OnceValues(findTests)

// realJobs returns the table with the tests of this checkout, and enters its root.
func realJobs(t *testing.T) []*job {
	t.Chdir("../..")
	tests, err := treeTests()
	must(t, err)
	jobs := table()
	setUsualTimes(jobs)
	must(t, resolve(jobs, tests))
	return jobs
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTableFitsTheTree(t *testing.T) {
	names, recorded := map[string]bool{}, recordedTimes()
	for _, j := range realJobs(t) {
		if names[j.name] {
			t.Errorf("two jobs have the name %s", j.name)
		}
		names[j.name] = true
		for _, path := range j.watched() {
			if _, err := os.Stat(path); err != nil {
				t.Errorf("%s: %v", j.name, err)
			}
		}
		if took := recorded[j.name].elapsed; took > jobSecondsMax {
			t.Errorf("%s takes %.0f s, more than %d: split it", j.name, took, jobSecondsMax)
		}
	}
}

func TestPlanKeepsItsBudgetWithTenTimesTheJobs(t *testing.T) {
	jobs := realJobs(t)
	for _, j := range jobs {
		for i := 1; i < 10 && j.role == chosen; i++ {
			twin := *j
			twin.name += fmt.Sprint("-", i)
			jobs = append(jobs, &twin)
		}
	}
	for _, changes := range [][][]string{nil, {{"actors/partition/a.go"}}, {{"sdk/a.go", "docs/a.md"}, {"apps/a.go"}}} {
		plan := planGate(jobs, changes, "2027-01-02")
		if cost := costOf(plan); cost > budget || cost < budget-rotation {
			t.Errorf("the plan for %v takes %.0f s, want nearly %d", changes, cost, budget)
		}
		for _, j := range jobs {
			if j.role == fixed && !slices.Contains(plan, j) {
				t.Errorf("the plan for %v lacks %s", changes, j.name)
			}
		}
	}
}

func TestTheLastChangeGetsItsJobs(t *testing.T) {
	jobs := realJobs(t)
	for folder, want := range map[string]string{
		"apps/connect/connectors/mysql/capture":    "mysql/capture mysql/stream",
		"apps/connect/connectors/postgres/capture": "postgres/capture",
		"apps/connect/database/dbsink":             "mysql/sink postgres/sink",
		"apps/connect/connectors/iceberg/delta":    "iceberg/sink pipelines/iceberg",
		"apps/connect/connectors/objects":          "connect/objects",
		"apps/connect/connectors/files":            "connect/files",
		"actors/share":                             "broker/queues sim/queues",
	} {
		for day := range 30 {
			changes := [][]string{{folder + "/a.go", "docs/a.md"}, {"actors/a.go", "sdk/streams/a.go"}}
			plan := namesOf(planGate(jobs, changes, fmt.Sprint(day)))
			for name := range strings.FieldsSeq(want) {
				if !slices.Contains(plan, name) {
					t.Fatalf("after a change in %s, the plan lacks %s: %v", folder, name, plan)
				}
			}
		}
	}
}

func TestEveryJobGetsItsTurn(t *testing.T) {
	jobs := realJobs(t)
	var outside []*job
	for _, j := range jobs {
		if j.role == ungated {
			outside = withSetups(outside, j)
		}
	}
	waiting := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return slices.Contains(outside, j) })
	for day := range 1000 {
		plan := planGate(jobs, nil, fmt.Sprint(day))
		if names := namesOf(plan); slices.Contains(names, "spark-sql") || slices.Contains(names, "nessie") {
			t.Fatalf("a gate installs Spark or Nessie: %v", names)
		}
		waiting = slices.DeleteFunc(waiting, func(j *job) bool { return slices.Contains(plan, j) })
	}
	if len(waiting) > 0 {
		t.Errorf("no gate has room for %v", namesOf(waiting))
	}
}

func TestSetupsCountOnceAndOnlyIfNeeded(t *testing.T) {
	third := times{cpu: budget * cores / 3}
	jobs := []*job{
		{name: "compile", role: setup, script: "true", usual: third},
		{name: "install", role: setup, script: "true"},
		{name: "a", script: "true", needs: "compile", usual: third},
		{name: "b", script: "true", needs: "compile", usual: third},
		{name: "c", script: "true", needs: "compile", usual: third},
	}
	must(t, resolve(jobs, nil))
	if plan := namesOf(planGate(jobs, nil, "")); len(plan) != 3 || plan[0] != "compile" {
		t.Errorf("the plan is %v, want compile and two jobs", plan)
	}
}
