//go:build integration

package compare

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

const chartFolder = "deploy/helm/troupe"

// build is the program and the chart of a commit.
type build struct {
	commit, program, chart string
}

func findBuild(t *testing.T, commit string) build {
	b := build{commit: commit}
	root, err := filepath.Abs("../..")
	must(t, err)
	if commit == checkout {
		b.program, err = broker.Executable()
		must(t, err)
	} else {
		b.program = releasedProgram(t, commit)
		root = t.TempDir()
		outputOf(t, "../releases/source", commit, root, chartFolder)
	}
	b.chart = filepath.Join(root, chartFolder)
	return b
}

func releasedProgram(t *testing.T, commit string) string {
	if dir := os.Getenv("TROUPE_RELEASES"); dir != "" {
		return filepath.Join(dir, commit)
	}
	return filepath.Join(outputOf(t, "../releases/build", commit), commit)
}

func outputOf(t *testing.T, program string, args ...string) string {
	c := exec.Command(program, args...)
	c.Stderr = os.Stderr
	out, err := c.Output()
	must(t, err)
	return strings.TrimSpace(string(out))
}

func findHelm(t *testing.T) string {
	cache, err := os.UserCacheDir()
	must(t, err)
	path, err := exec.LookPath(filepath.Join(cache, "troupe-suites/deploy/bin/helm"))
	if err != nil {
		path, err = exec.LookPath("helm")
	}
	broker.Need(t, err != nil, "install helm, as .ci/run does")
	return path
}
