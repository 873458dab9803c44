//go:build integration && linux

package main

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
)

func TestAFailedStepFailsTheRun(t *testing.T) {
	const steps = `set -euo pipefail
		source ../../.ci/queue
		step_good() { true; }
		step_bad() { false; true; }
		step_killer() { kill -9 $(ps -o ppid= -p "$1"); }
		step_lost() { step_killer "$BASHPID"; }
	`
	for commands, c := range map[string]struct {
		passes bool
		report string
	}{
		"run good":                                {true, `good .* ok`},
		"run bad good":                            {false, `bad .* FAILED\ngood .* ok`},
		"need bad good":                           {false, `bad .* FAILED\nall`},
		"start_queue 2 19 good; finish_queue":     {true, `\)\ngood .* ok\nall`},
		"start_queue 1 19 bad good; finish_queue": {false, `bad .* FAILED\ngood .* ok`},
		"start_queue 1 19 lost; finish_queue":     {false, `lost .* FAILED without a result`},
	} {
		cmd := exec.Command("bash", "-c", steps+commands+"; stop_if_failed; report")
		cmd.Env = append(os.Environ(), "work="+t.TempDir())
		out, err := cmd.CombinedOutput()
		if (err == nil) != c.passes || !regexp.MustCompile(c.report).Match(out) {
			t.Errorf("%s: %v, want %+v:\n%s", commands, err, c, out)
		}
	}
}
