//go:build integration

// Package releases opens, with this program, what the programs of earlier releases have stored:
// data directories of single nodes and of clusters, a tier, a backup, queues, a mirror, a stream
// application's state, the offsets of connectors, deleted topics, a copy's checkpoint and a sync's
// folder.
//
// A fixture is an archive in testdata/COMMIT. Each test has two halves. The first writes the
// fixture with a release's programs, and runs only under the script record. The second unpacks the
// fixture and checks it. A fixture is never recorded again to make a test pass: users have such
// files.
//
// The script examples compiles the last release's examples against this checkout.
package releases

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/releases/archive"
	"github.com/troupe-broker/troupe/tests/wait"
)

var (
	recordProgram     = flag.String("record", "", "the program troupe of a release, named after its commit, which writes missing fixtures")
	recordApplication = flag.String("application", "", "application_test.go, compiled with that release")
)

// release is a commit that users run.
type release struct {
	commit string
	// level is its feature level.
	level int
}

var releases = []release{{"bc3b64f", 1}, {"2bc27bd", 2}, {"35025f38", 3}, {"073f6910", 4}, {"795a08f9", 5},
	{"bf398504", 6}, {"d5dbb710", 7}}

// releaseOf returns the release with a feature level.
func releaseOf(level int) release { return releases[level-1] }

// program builds the release. Only the halves that record may call it.
func (r release) program(t *testing.T) string {
	dir, err := exec.Command("./build", r.commit).Output()
	must(t, err)
	return filepath.Join(strings.TrimSpace(string(dir)), r.commit)
}

// half is a part of a test that writes or checks the fixture of a release in a directory.
type half func(t *testing.T, r release, dir string)

// withFixture runs check on an unpacked fixture of each release from a level on. With -record,
// write first fills an empty directory for the release that is being recorded.
func withFixture(t *testing.T, name string, fromLevel int, write, check half) {
	withFixtureOf(t, name, releases[fromLevel-1:], write, check)
}

// withFixtureOf is withFixture for some releases. write is nil if another test records the fixture.
func withFixtureOf(t *testing.T, name string, some []release, write, check half) {
	t.Parallel()
	for _, r := range some {
		if *recordProgram != "" && (write == nil || filepath.Base(*recordProgram) != r.commit) {
			continue
		}
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join("testdata", r.commit, name)
			if *recordProgram != "" && !archive.Exists(path) {
				dir := t.TempDir()
				if !t.Run("record", func(t *testing.T) { write(t, r, dir) }) {
					return
				}
				archive.Pack(t, dir, path)
			}
			check(t, r, archive.Unpack(t, path))
		})
	}
}

// timeless has the settings by which nothing in a fixture expires for a hundred years.
var timeless = []string{"log.retention.ms=-1", "offsets.retention.minutes=52560000", "log.cleaner.delete.retention.ms=3153600000000"}

// small has the settings that keep a data directory small, and its tests quick.
var small = []string{"journal.file.bytes=65536", "journal.files=2", "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
	"group.initial.rebalance.delay.ms=0"}

// thisProgram stands for the program of this checkout, where that of a release could.
const thisProgram = ""

// newBroker prepares a node with a data directory and further settings.
func newBroker(t *testing.T, program, data string, settings ...string) *broker.Broker {
	b := broker.New(t, data)
	b.Program = program
	for _, s := range slices.Concat(timeless, small, settings) {
		b.Args = append(b.Args, "--set", s)
	}
	return b
}

func startBroker(t *testing.T, program, data string, settings ...string) *broker.Broker {
	b := newBroker(t, program, data, settings...)
	b.Start()
	return b
}

func stop(t *testing.T, b *broker.Broker) {
	t.Helper()
	b.Signal(syscall.SIGTERM)
	if code := b.Wait(); code != 0 {
		t.Fatalf("the broker has ended with exit code %d", code)
	}
}

// expectedFile has what a release itself has read from its fixture, in named lists.
const expectedFile = "expected.json"

func saveExpected(t *testing.T, dir string, lists map[string][]string) {
	text, err := json.MarshalIndent(lists, "", " ")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, expectedFile), text, 0o644))
}

func loadExpected(t *testing.T, dir string) (lists map[string][]string) {
	text, err := os.ReadFile(filepath.Join(dir, expectedFile))
	must(t, err)
	must(t, json.Unmarshal(text, &lists))
	return lists
}

// difference describes the first difference between two lists. It is empty if there is none.
func difference(got, want []string) string {
	if slices.Equal(got, want) {
		return ""
	}
	n := 0
	for n < min(len(got), len(want)) && got[n] == want[n] {
		n++
	}
	return fmt.Sprintf("got %d lines, want %d; from line %d on:\ngot  %q\nwant %q", len(got), len(want), n+1,
		got[n:min(n+3, len(got))], want[n:min(n+3, len(want))])
}

func equal(t *testing.T, what string, got, want []string) {
	t.Helper()
	if d := difference(got, want); d != "" {
		t.Errorf("%s: %s", what, d)
	}
}

// await waits until a function returns no problem.
func await(t *testing.T, what string, problem func() string) {
	t.Helper()
	wait.For(t, time.Minute, what, func() error {
		if found := problem(); found != "" {
			return errors.New(found)
		}
		return nil
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
