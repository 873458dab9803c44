//go:build integration

package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/releases/archive"
)

// TestRecordTheStateOf030 writes the fixture, unless it exists.
func TestRecordTheStateOf030(t *testing.T) {
	long.Skip(t)
	if archive.Exists(fixture) {
		return
	}
	built, err := exec.Command("../releases/build", "35025f38").Output()
	if err != nil {
		t.Fatal(err)
	}
	released := buildWithRelease(t, "35025f38")
	b, s := startSite(t, filepath.Join(strings.TrimSpace(string(built)), "35025f38"), t.TempDir(), fixtureSeed)
	s.eachTutorial(t, func(r *run) {
		r.createTopics(map[bool]int32{true: 1, false: 4}[r.needsOrder])
		r.followOutputs()
		r.feed(openingEnd)
		r.start(released, 1)
		r.compare("with 0.3.0")
		r.kill()
	})
	b.Signal(syscall.SIGTERM)
	if b.Wait() == 0 && !t.Failed() {
		archive.Pack(t, s.dir, fixture)
	}
}

// buildWithRelease builds the program in the source of a release, and returns its path.
func buildWithRelease(t *testing.T, commit string) string {
	dir := t.TempDir()
	const script = `set -e
		../releases/source "$1" "$2"
		to=$2/tests/tutorials
		mkdir "$to"
		cp -r schemas ./*.go "$to"
		cp testdata/java.go "$to"
		go -C "$to" build -tags=pebblegozstd,integration -buildvcs=false -o "$2/tutorials" .`
	if out, err := exec.Command("sh", "-c", script, "sh", commit, dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return filepath.Join(dir, "tutorials")
}
