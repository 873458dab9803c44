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

const (
	lastReleaseCommit = "073f6910"
	lastReleaseLevel  = 4
	newestLevel       = 5
)

func thisProgram(t *testing.T) string {
	path, err := broker.Executable()
	must(t, err)
	return path
}

var buildLastRelease = sync.OnceValues(exec.Command("../releases/build", lastReleaseCommit).Output)

func lastRelease(t *testing.T) string {
	dir, err := buildLastRelease()
	if err != nil {
		t.Fatalf("tests/releases/build %s, which needs the whole git history: %v", lastReleaseCommit, err)
	}
	return filepath.Join(strings.TrimSpace(string(dir)), lastReleaseCommit)
}

// rollTo replaces the program of the nodes under load, and then that of the workers.
func (r *run) rollTo(v version) {
	r.primary.version = v
	r.restartNodes()
	r.stopClients()
	r.moveTo(r.primary)
	r.startClients()
}

// leaveLastRelease upgrades a cluster that runs the last release, and holds its level.
func (r *run) leaveLastRelease() {
	if r.primary.program != thisProgram(r.t) {
		r.rollTo(version{program: thisProgram(r.t), hold: lastReleaseLevel})
		r.verify("at the held level")
	}
}

// upgrade only raises the level if earlier operations have needed this program already.
func (r *run) upgrade() {
	r.leaveLastRelease()
	r.primary.troupe("cluster", "upgrade")
	r.primary.hold = 0
	r.letWork()
	r.site.mu.Lock()
	defer r.site.mu.Unlock()
	r.site.level = newestLevel
}

func (r *run) rollBack() {
	r.leaveLastRelease()
	r.rollTo(version{program: lastRelease(r.t)})
}
