//go:build integration

package compare

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/tests/servers"
)

const (
	lastRelease = "d5dbb710"
	checkout    = ""
)

var (
	olderCommit = flag.String("older", lastRelease, "the commit of the older build")
	newerCommit = flag.String("newer", checkout, "the commit of the newer build; by default this checkout")
	showsAll    = flag.Bool("show", false, "log the result of each step")
)

func TestTwoBuilds(t *testing.T) {
	c := &comparison{older: findBuild(t, *olderCommit), newer: findBuild(t, *newerCommit),
		postgres: servers.StartPostgres(t)}
	inParallel(t, allScripts(t), c.wantOnlyCorrections)
}

// comparison is a pair of builds.
type comparison struct {
	older, newer build
	postgres     *servers.Postgres
}

// differences runs a script on both builds.
func (c *comparison) differences(t *testing.T, name string) (all []string) {
	script, err := txtar.ParseFile("testdata/" + name + ".txtar")
	must(t, err)
	runs := map[string]*run{
		"older":     {build: c.older, next: c.older, isReference: true},
		"continued": {build: c.older, next: c.newer},
		"fresh":     {build: c.newer, next: c.newer},
	}
	kinds := []string{"older", "fresh"}
	if strings.Contains(string(script.Comment), "\nupgrade\n") {
		kinds = append(kinds, "continued")
	}
	inParallel(t, kinds, func(t *testing.T, kind string) {
		r := runs[kind]
		r.t = t
		r.prepare(script.Files, c.postgres, "db_"+name+"_"+kind)
		r.play(string(script.Comment))
	})
	for _, kind := range kinds {
		if !runs[kind].isComplete && !t.Failed() {
			t.Skipf("the %s run was skipped", kind)
		}
		if !runs[kind].isComplete {
			t.FailNow()
		}
		all = append(all, Differences(kind, runs["older"].results, runs[kind].results)...)
	}
	return all
}

// correctionsOf returns the patterns of the differences that a script may have between two builds.
func correctionsOf(t *testing.T, script string, older, newer build) []*regexp.Regexp {
	var patterns []*regexp.Regexp
	for _, entry := range readCorrections(t) {
		if entry.Script == script && older.commit == lastRelease && newer.commit == checkout {
			for _, pattern := range entry.Patterns {
				patterns = append(patterns, regexp.MustCompile(pattern))
			}
		}
	}
	return patterns
}

func (c *comparison) wantOnlyCorrections(t *testing.T, script string) {
	wantOnly(t, c.differences(t, script), correctionsOf(t, script, c.older, c.newer))
}

func wantOnly(t *testing.T, differences []string, corrections []*regexp.Regexp) {
	unlisted, unused := Unmatched(differences, corrections)
	if len(unlisted) > 0 {
		t.Errorf("undo these differences, or list them in testdata/corrections.yaml if the older result was wrong:\n%s",
			strings.Join(unlisted, "\n"))
	}
	if len(unused) > 0 {
		t.Errorf("these corrections match nothing:\n%s", strings.Join(unused, "\n"))
	}
}

// correction is a wrong result of the last release that this checkout does not repeat.
type correction struct {
	Script, Reason string
	Patterns       []string
}

func readCorrections(t *testing.T) (all []correction) {
	content, err := os.ReadFile("testdata/corrections.yaml")
	must(t, err)
	must(t, yaml.Unmarshal(content, &all))
	for _, c := range all {
		isCompared := slices.Contains(append(allScripts(t), inPlace), c.Script)
		if !isCompared || c.Reason == "" || len(c.Patterns) == 0 {
			t.Fatalf("a correction needs a script, a reason and patterns: %+v", c)
		}
	}
	return all
}

func allScripts(t *testing.T) (names []string) {
	paths, _ := filepath.Glob("testdata/*.txtar")
	if len(paths) == 0 {
		t.Fatal("there are no scripts")
	}
	for _, path := range paths {
		names = append(names, strings.TrimSuffix(filepath.Base(path), ".txtar"))
	}
	return names
}

// inParallel runs all subtests at once, since they mostly wait, and returns after the last.
func inParallel(t *testing.T, names []string, test func(*testing.T, string)) {
	var running sync.WaitGroup
	for _, name := range names {
		running.Go(func() { t.Run(name, func(t *testing.T) { test(t, name) }) })
	}
	running.Wait()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
