//go:build integration

package kinds

import (
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

// The release from which clusters are upgraded, and its feature level.
const lastRelease, lastLevel = "d5dbb710", 7

var buildLastRelease = sync.OnceValues(exec.Command("../releases/build", lastRelease).Output)

func thisProgram(t *testing.T) string {
	path, err := broker.Executable()
	must(t, err)
	return path
}

func releasedProgram(t *testing.T) string {
	dir, err := buildLastRelease()
	if err != nil {
		t.Fatalf("tests/releases/build %s, which needs the whole git history: %v", lastRelease, err)
	}
	return filepath.Join(strings.TrimSpace(string(dir)), lastRelease)
}

// rollTo replaces the program of the nodes under load, and then that of the workers.
func (r *run) rollTo(v version) {
	r.primary.version = v
	r.restartNodes()
	r.stopClients()
	r.moveTo(r.primary)
	r.startClients()
}

// leaveRelease upgrades a cluster that runs the last release, and holds its level.
func (r *run) leaveRelease() {
	if r.primary.program != thisProgram(r.t) {
		r.rollTo(version{program: thisProgram(r.t), hold: lastLevel})
		r.verify("at the held level")
	}
}

// upgrade only raises the level if earlier operations have needed this program already.
func (r *run) upgrade() {
	r.leaveRelease()
	r.primary.troupe("cluster", "upgrade")
	r.primary.hold = 0
	r.letWork()
}

func (r *run) rollBack() {
	r.leaveRelease()
	r.rollTo(version{program: releasedProgram(r.t)})
}
