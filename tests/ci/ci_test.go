//go:build integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestMain lets the test binary be the command.
func TestMain(m *testing.M) {
	if _, isCommand := os.LookupEnv("PLANTED"); isCommand {
		main()
		return
	}
	m.Run()
}

// Both commands run as in .ci/run: the second also if the first has failed.
func TestOnlyLatenessGetsASecondTry(t *testing.T) {
	for name, c := range map[string]struct {
		first, second, skips string
		passes, isRepeated   bool
		prints               string
	}{
		"no fault":           {passes: true, prints: "3 passed, 0 failed"},
		"loss in first try":  {first: "loss", prints: "a record is lost"},
		"loss and late":      {first: "late loss", prints: "a record is lost"},
		"exit and late":      {first: "late exit", prints: "the last words"},
		"late once":          {first: "late", passes: true, isRepeated: true, prints: "the failover took 2s"},
		"late twice":         {first: "late", second: "late", isRepeated: true, prints: "--- FAIL"},
		"loss in second try": {first: "late", second: "loss", isRepeated: true, prints: "a record is lost"},
		"unlisted skip":      {first: "skip", skips: ".*/planted TestPlanted", prints: "is not listed"},
		"listed skip":        {first: "skip", skips: ".*/planted  TestPlanted/.*", passes: true, prints: "1 skipped"},
		"other tier":         {first: "long", passes: true, prints: "1 skipped"},
	} {
		t.Run(name, func(t *testing.T) {
			skips, late := filepath.Join(t.TempDir(), "skips"), filepath.Join(t.TempDir(), "late")
			if err := os.WriteFile(skips, []byte("# A reason (or two.\n\n"+c.skips), 0o600); err != nil {
				t.Fatal(err)
			}
			output, passes := "", true
			run := func(faults string, args ...string) {
				cmd := exec.Command(os.Args[0], append([]string{"-skips", skips}, args...)...)
				cmd.Env = append(os.Environ(), "PLANTED="+faults, "TROUPE_ALONE=", "TROUPE_FULL=0")
				out, err := cmd.CombinedOutput()
				output += string(out)
				passes = passes && err == nil
			}
			run(c.first, "-late", late, "--", "-vet=off", "./testdata/planted")
			run(c.second, "-repeat", late, "--", "-vet=off")
			isRepeated := strings.Contains(output, "second try")
			if passes != c.passes || isRepeated != c.isRepeated || !strings.Contains(output, c.prints) {
				t.Errorf("passes: %v, repeated: %v, want %+v:\n%s", passes, isRepeated, c, output)
			}
		})
	}
}
