//go:build integration

package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestMain lets the test binary be the wrapper of "go test -exec".
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "exec" {
		main()
		return
	}
	m.Run()
}

func bash(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("bash", "-ec", script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

const commitAll = "git add . && git -c user.name=CI -c user.email=ci@example.com commit -q --allow-empty -m Change"

// enterProject makes a repository with tests/long, and a cache of its own. $MARKS is a folder.
func enterProject(t *testing.T) {
	project := t.TempDir()
	t.Setenv("GOCACHE", bash(t, "go env GOCACHE"))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("MARKS", t.TempDir())
	must(t, os.CopyFS(filepath.Join(project, "tests/long"), os.DirFS("../long")))
	must(t, os.CopyFS(filepath.Join(project, "testdata"), os.DirFS("testdata")))
	t.Chdir(project)
	bash(t, "git init -q && go mod init "+module+" && mkdir .ci && touch .ci/skips && "+commitAll)
}

// expect runs the command on copies of the jobs, and checks its result and parts of its output.
func expect(t *testing.T, jobs []job, args string, passes bool, prints ...string) string {
	t.Helper()
	var out strings.Builder
	err := runJobs(t.Context(), &out, group(job{name: "x"}, jobs...), strings.Fields(args))
	if err != nil {
		out.WriteString(err.Error())
	}
	for _, text := range append(prints, "") {
		if (err == nil) != passes || !strings.Contains(out.String(), text) {
			t.Fatalf("%q ends with %v, want passes=%v and %q:\n%s", args, err, passes, text, &out)
		}
	}
	return out.String()
}

func TestOnlyLatenessGetsASecondTry(t *testing.T) {
	enterProject(t)
	bash(t, "mv testdata/planted .")
	for name, c := range map[string]struct {
		first, second, skips string
		passes, isRepeated   bool
		prints               string
	}{
		"no fault":           {passes: true, prints: "1 passed, 0 failed"},
		"loss in first try":  {first: "loss", prints: "a record is lost"},
		"loss and late":      {first: "late loss", prints: "a record is lost"},
		"exit and late":      {first: "late exit", prints: "the last words"},
		"late once":          {first: "late", passes: true, isRepeated: true, prints: "the failover took 2s"},
		"late twice":         {first: "late", second: "late", isRepeated: true, prints: "--- FAIL"},
		"loss in second try": {first: "late", second: "loss", isRepeated: true, prints: "a record is lost"},
		"unlisted skip":      {first: "skip", skips: "planted TestPlanted", prints: "is not listed"},
		"listed skip":        {first: "skip", skips: "planted  TestPlanted/.*", passes: true},
		"other tier":         {first: "long", passes: true},
	} {
		t.Run(name, func(t *testing.T) {
			must(t, os.WriteFile(skipsFile, []byte("# A reason (or two.\n\n"+c.skips), 0o600))
			t.Setenv("PLANTED", c.first)
			t.Setenv("PLANTED1", c.second)
			out := expect(t, []job{{name: "a", packages: "planted", env: "TROUPE_FULL=0"}}, "", c.passes, c.prints)
			if strings.Contains(out, "second try") != c.isRepeated {
				t.Errorf("want %+v:\n%s", c, out)
			}
		})
	}
}

func TestATestWithoutAJobFailsTheGate(t *testing.T) {
	enterProject(t)
	quick := job{name: "quick", packages: "./...", isQuick: true, skip: "^$"}
	for _, source := range []string{
		"//go:build integration\n\npackage p\nfunc TestNew(t *testing.T) {}",
		"//go:build nightly\n\npackage p\nfunc TestNew(t *testing.T) {}",
		"package p\nimport \"m/tests/long\"\nvar rounds = func() { long.Rounds() }\nfunc help() { rounds() }\nfunc TestNew(t *testing.T) { help() }",
	} {
		must(t, os.WriteFile("p_test.go", []byte(source), 0o600))
		expect(t, []job{quick}, "", false, "TestNew belongs to no job")
	}
	bash(t, "rm p_test.go; cp -r testdata/planted .; cp -r planted other; echo module other >other/go.mod")
	rest := job{name: "rest", packages: "./..."}
	expect(t, []job{quick, rest}, "x/quick", false, "other TestSound has not run")
}

func TestSubtestsRunInExactlyOneJob(t *testing.T) {
	enterProject(t)
	bash(t, "mv testdata/planted .")
	t.Setenv("PLANTED", "loss")
	jobs := []job{{name: "a", packages: "planted", run: "Planted", subtests: "round"}, {name: "b", packages: "planted"}}
	expect(t, jobs, "", false, "Failed (1): x/a")
	expect(t, jobs[:1], "", false, "TestPlanted belongs to no job")
	jobs[0].subtests = "renamed"
	expect(t, jobs, "", false, "Failed (2)", "no subtest matches")
}

func TestAFailedJobFailsTheRun(t *testing.T) {
	enterProject(t)
	good := job{name: "good", script: "true"}
	expect(t, []job{{name: "bad", script: "echo why; false; true"}, good}, "", false, "why", "1 passed, 1 failed")
	expect(t, []job{{name: "lost", script: "kill -9 $$"}}, "", false, "0 passed, 1 failed")
	expect(t, []job{{name: "tool", role: setup, script: "false"}, {name: "a", script: "true", needs: "x/tool"}, good},
		"", false, "failed setup (1): x/a", "1 passed")
	expect(t, []job{{name: "huge", script: "false", usual: times{cpu: 1e6}}, good},
		"", true, "all (1): x/huge", "1 passed, 0 failed, 1 skipped")
	for _, args := range []string{"typo", "--status", "all --since nothing", "--json"} {
		expect(t, []job{good}, args, false, errUsage.Error())
	}
}

// interrupter ends a run when the job that is named first has ended.
type interrupter struct{ cancel func() }

func (i interrupter) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "x/first") {
		i.cancel()
	}
	return len(line), nil
}

func TestAllContinuesAfterAnInterruption(t *testing.T) {
	enterProject(t)
	jobs := []job{{name: "first", script: `mkdir "$MARKS/once"`}, {name: "slow", script: "sleep 600"}}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := runJobs(ctx, interrupter{cancel}, group(job{name: "x"}, jobs...), []string{"all"})
	if err == nil || errors.Is(err, errUsage) {
		t.Fatalf("the interrupted run ends with %v", err)
	}
	expect(t, jobs, "all --status", false, "not run  x/slow", "1 of 2")
	jobs[1].script = "true"
	expect(t, jobs, "all", true, "all 2 jobs have passed")

	bash(t, "touch change && "+commitAll)
	expect(t, jobs, "all --status --since HEAD~", true)
	expect(t, jobs, "all --status --json", false, `"job":"x/first","state":"not run"`, "2 of 2")
}

func TestAnInterruptionHidesNoFailure(t *testing.T) {
	enterProject(t)
	source := `package p
import ("testing"; "time")
func TestWrong(t *testing.T) { t.Error("a record is lost") }
func TestNext(t *testing.T) { t.Error("the next test has ended") }
func TestEndless(t *testing.T) { time.Sleep(time.Hour) }`
	must(t, os.WriteFile("p_test.go", []byte(source), 0o600))
	bash(t, commitAll)
	jobs := []job{{name: "tests", packages: "./...", isQuick: true, skip: "^$"}, {name: "first",
		script: `until grep -rq "next test has ended" "$XDG_CACHE_HOME/troupe-ci"; do sleep 0.1; done`}}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if runJobs(ctx, interrupter{cancel}, group(job{name: "x"}, jobs...), []string{"all"}) == nil {
		t.Fatal("the interrupted run has passed")
	}
	expect(t, jobs, "all --status", false, "failed   x/tests")
}

func TestOnlyChangedCodeClearsAFailure(t *testing.T) {
	enterProject(t)
	jobs := []job{{name: "good", script: "true"}, {name: "flaky", script: `! mkdir "$MARKS/once"`}}
	expect(t, jobs, "", false)
	bash(t, commitAll)
	expect(t, jobs, "all", false, "1 passed, 0 failed", "failed   x/flaky")

	bash(t, "touch fix")
	expect(t, jobs, "", true) // these results belong to no commit
	bash(t, commitAll)
	expect(t, jobs, "all --plan --json", true, `["x/flaky","x/good"]`)
	expect(t, jobs, "all --since HEAD~2", true, "1 passed", "all 2 jobs have passed")
}

func TestThePlanFollowsTheHistory(t *testing.T) {
	enterProject(t)
	most := times{cpu: budget * cores * 0.8}
	jobs := []job{{name: "a", script: ":", watches: "a", usual: most},
		{name: "b", script: ":", watches: "b", usual: most}}
	for _, folder := range []string{"a", "b"} {
		bash(t, "mkdir "+folder+" && touch '"+folder+"/é f' && "+commitAll)
		expect(t, jobs, "--plan --json", true, `"jobs":["x/`+folder+`"]`)
	}
	bash(t, "rm -rf .git")
	expect(t, jobs, "", true, "1 passed, 0 failed, 1 skipped")
}
