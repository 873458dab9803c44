package sim

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
)

// TestSeeds runs each seed twice. Every invariant must hold, and both runs must have the same hash.
func TestSeeds(t *testing.T) {
	for seed := range long.Sample[uint64](t, 60, 6) {
		s := Draw(seed)
		first, twin := Run(s, Options{}), Run(s, Options{})
		if first.Violation != nil {
			t.Errorf("seed %d: %v", seed, first.Violation)
		}
		if first.Hash != twin.Hash {
			t.Errorf("seed %d: hashes %x and %x", seed, first.Hash, twin.Hash)
		}
	}
}

// TestRegressions runs the stored scenarios that once broke an invariant, and those that find a
// planted bug. A schedule that fails without its bug would seem to find it.
func TestRegressions(t *testing.T) {
	var paths []string
	for _, pattern := range []string{"testdata/*.json", "mutant/schedules/*.json"} {
		found, err := filepath.Glob(pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("%s: %d regressions: %v", pattern, len(found), err)
		}
		paths = append(paths, found[:long.Rounds(t, len(found), min(len(found), 4))]...)
	}
	for _, path := range paths {
		r, err := LoadRegression(os.DirFS("."), path)
		if err != nil {
			t.Error(err)
			continue
		}
		if got := Run(r.Scenario, Options{}); got.Violation != nil {
			t.Errorf("%s: %v", path, got.Violation)
		}
	}
}

// TestScenarioIsData checks that a scenario does the same after it was encoded and decoded.
func TestScenarioIsData(t *testing.T) {
	s := Draw(7)
	if a, b := Run(s, Options{}), Run(s.clone(), Options{}); a.Hash != b.Hash {
		t.Errorf("drawn %x, read %x", a.Hash, b.Hash)
	}
}

// traced are the seeds whose hashes are compared. Some damage files, so that their nodes' logs are
// read.
var traced = []uint64{3, 4, 7, 11, 30, 69}

// TestHashDependsOnTheSeedAlone checks that tracing, and another process, change nothing.
func TestHashDependsOnTheSeedAlone(t *testing.T) {
	long.Skip(t)
	hashes := map[uint64]uint64{}
	for _, seed := range traced {
		r := Run(Draw(seed), Options{})
		lines := 0
		if with := Run(Draw(seed), Options{Messages: true, Trace: func(string) { lines++ }}); with.Hash != r.Hash || lines == 0 {
			t.Errorf("seed %d: %016x, and with a trace of %d lines %016x", seed, r.Hash, lines, with.Hash)
		}
		hashes[seed] = r.Hash
	}
	if os.Getenv(hashesFor) != "" {
		if err := json.NewEncoder(os.Stderr).Encode(hashes); err != nil {
			t.Fatal(err)
		}
		return
	}
	child := exec.Command(os.Args[0], "-test.run=TestHashDependsOnTheSeedAlone")
	child.Env = append(os.Environ(), hashesFor+"=parent")
	elsewhere := map[uint64]uint64{}
	out, err := child.StderrPipe()
	if err == nil {
		err = child.Start()
	}
	if err == nil {
		err = json.NewDecoder(out).Decode(&elsewhere)
	}
	if err != nil || child.Wait() != nil {
		t.Fatalf("another process: %v", err)
	}
	for seed, hash := range hashes {
		if elsewhere[seed] != hash {
			t.Errorf("seed %d: %016x here and %016x in another process", seed, hash, elsewhere[seed])
		}
	}
}

// hashesFor is set in the other process.
const hashesFor = "SIM_TEST_HASHES_FOR"
