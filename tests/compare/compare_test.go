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
	release040  = "073f6910"
	release050  = "795a08f9"
	release060  = "bf398504"
	lastRelease = release060
	checkout    = ""
)

var (
	olderCommit = flag.String("older", lastRelease, "the commit of the older build")
	newerCommit = flag.String("newer", checkout, "the commit of the newer build; by default this checkout")
	showsAll    = flag.Bool("show", false, "log the result of each step")
)

func TestTwoBuilds(t *testing.T) { compareAllScripts(t, *olderCommit, *newerCommit) }

// TestComparedWith050 keeps what 0.6.0 has changed within the listed corrections.
func TestComparedWith050(t *testing.T) { compareAllScripts(t, release050, checkout) }

func compareAllScripts(t *testing.T, older, newer string) {
	c := newComparison(t, older, newer)
	c.hasFreshRun = true
	inParallel(t, allScripts(t), c.wantOnlyCorrections)
}

// TestContinuedFrom040 has no fresh run, since new groups and connectors have newer defaults.
func TestContinuedFrom040(t *testing.T) {
	inParallel(t, []string{"queues", "sinks", "sources"}, newComparison(t, release040, checkout).wantOnlyCorrections)
}

// TestFindsTheFaultsOf050 tests the comparison itself, with three faults that were released.
func TestFindsTheFaultsOf050(t *testing.T) {
	faults := map[string][]string{
		"queues": {
			`work audit jobs .*: lost delay-day `,     // a group without delays got them
			`work workers jobs .*: lost delay-empty `, // a ready job became a dead letter
			`consume dlq.workers .*: gained delay-empty`,
		},
		"sinks": {`table stock.*: gained 7\|99\|`}, // the key "007" replaced row 7
	}
	c := newComparison(t, release040, release050)
	inParallel(t, []string{"queues", "sinks"}, func(t *testing.T, script string) {
		found := c.differences(t, script)
		if _, missed := Unmatched(found, compile(faults[script])); len(missed) > 0 {
			t.Errorf("%q is not among the differences:\n%s", missed, strings.Join(found, "\n"))
		}
	})
}

// comparison is a pair of builds.
type comparison struct {
	older, newer build
	postgres     *servers.Postgres
	hasFreshRun  bool
}

func newComparison(t *testing.T, older, newer string) *comparison {
	return &comparison{older: findBuild(t, older), newer: findBuild(t, newer), postgres: servers.StartPostgres(t)}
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
	kinds := []string{"older"}
	if strings.Contains(string(script.Comment), "\nupgrade\n") {
		kinds = append(kinds, "continued")
	}
	if c.hasFreshRun {
		kinds = append(kinds, "fresh")
	}
	inParallel(t, kinds, func(t *testing.T, kind string) {
		r := runs[kind]
		r.t = t
		r.olderVersion = c.older.version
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
	var patterns []string
	for _, entry := range readCorrections(t) {
		if entry.Script == script && entry.Older == older.commit && newer.commit == checkout {
			patterns = append(patterns, entry.Patterns...)
		}
	}
	return compile(patterns)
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

// correction is a wrong result of the release Older that this checkout does not repeat.
type correction struct {
	Older, Script, Reason string
	Patterns              []string
}

func readCorrections(t *testing.T) (all []correction) {
	content, err := os.ReadFile("testdata/corrections.yaml")
	must(t, err)
	must(t, yaml.Unmarshal(content, &all))
	for _, c := range all {
		isCompared := slices.Contains([]string{lastRelease, release050, release040}, c.Older) &&
			slices.Contains(append(allScripts(t), inPlace), c.Script)
		if !isCompared || c.Reason == "" || len(c.Patterns) == 0 {
			t.Fatalf("a correction needs a compared release, a script, a reason and patterns: %+v", c)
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

func compile(patterns []string) (all []*regexp.Regexp) {
	for _, pattern := range patterns {
		all = append(all, regexp.MustCompile(pattern))
	}
	return all
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
