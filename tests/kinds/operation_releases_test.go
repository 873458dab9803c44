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

const newestLevel = 7

// release is an earlier version from which clusters are upgraded.
type release struct {
	commit string
	level  int
	build  func() ([]byte, error)
}

var (
	lastRelease = newRelease("bf398504", 6)
	release050  = newRelease("795a08f9", 5)
	release040  = newRelease("073f6910", 4)
)

func newRelease(commit string, level int) *release {
	return &release{commit, level, sync.OnceValues(exec.Command("../releases/build", commit).Output)}
}

func thisProgram(t *testing.T) string {
	path, err := broker.Executable()
	must(t, err)
	return path
}

func (r *release) program(t *testing.T) string {
	dir, err := r.build()
	if err != nil {
		t.Fatalf("tests/releases/build %s, which needs the whole git history: %v", r.commit, err)
	}
	return filepath.Join(strings.TrimSpace(string(dir)), r.commit)
}

// rollTo replaces the program of the nodes under load, and then that of the workers.
func (r *run) rollTo(v version) {
	r.primary.version = v
	r.restartNodes()
	r.stopClients()
	r.moveTo(r.primary)
	r.startClients()
}

// leaveRelease upgrades a cluster that runs a release, and holds its level.
func (r *run) leaveRelease() {
	if r.primary.program != thisProgram(r.t) {
		r.rollTo(version{program: thisProgram(r.t), hold: r.from.level})
		r.verify("at the held level")
	}
}

// upgrade only raises the level if earlier operations have needed this program already.
func (r *run) upgrade() {
	r.leaveRelease()
	r.primary.troupe("cluster", "upgrade")
	r.primary.hold = 0
	r.letWork()
	r.site.mu.Lock()
	defer r.site.mu.Unlock()
	r.site.level = newestLevel
}

func (r *run) rollBack() {
	r.leaveRelease()
	r.rollTo(version{program: r.from.program(r.t)})
}
