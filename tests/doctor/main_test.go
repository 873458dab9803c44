//go:build integration

// Package doctor causes faults in real processes. troupe doctor must name each, its commands must
// work in a shell, and a healthy cluster must have no finding.
package doctor

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/tests/broker"
)

// patience is how long a state may take to appear on a busy machine.
const patience = time.Minute

// operator runs commands with the flags for one cluster.
type operator struct {
	*testing.T
	flags []string
}

// try runs a command of troupe, and returns its output and its exit code.
func (o operator) try(args ...string) (string, int) {
	c := broker.Command(o.T, slices.Concat(args, o.flags)...)
	out, _ := c.CombinedOutput() // the exit code has the failure
	return string(out), c.ProcessState.ExitCode()
}

func (o operator) run(args ...string) string {
	o.Helper()
	out, code := o.try(args...)
	if code != 0 {
		o.Fatalf("troupe %s ended with %d: %s", strings.Join(args, " "), code, out)
	}
	return out
}

// diagnose runs doctor once, and checks its exit code.
func (o operator) diagnose() (d admin.Diagnosis) {
	o.Helper()
	out, code := o.try("doctor", "--json")
	if err := json.Unmarshal([]byte(out), &d); err != nil {
		o.Fatalf("doctor ended with %d: %s", code, out)
	}
	codes := map[admin.Severity]int{admin.SeverityNotice: 3, admin.SeverityWarning: 4, admin.SeverityCritical: 5}
	if code != codes[d.Severity()] {
		o.Fatalf("doctor ended with %d: %s", code, out)
	}
	return d
}

// await runs doctor until its findings are exactly of these kinds.
func (o operator) await(want ...admin.FindingKind) admin.Diagnosis {
	o.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		d := o.diagnose()
		if slices.EqualFunc(d.Findings, want, func(f admin.Finding, kind admin.FindingKind) bool { return f.Kind == kind }) {
			o.Logf("after %v: %+v", time.Since(began).Round(time.Millisecond), d)
			return d
		}
		if time.Since(began) > patience {
			o.Fatalf("the findings are not %v: %+v", want, d)
		}
	}
}

// wantHealthy fails unless the first diagnosis has no finding, and has run every check.
func (o operator) wantHealthy() {
	o.Helper()
	if out, code := o.try("doctor"); code != 0 || out != "No findings.\n" {
		o.Fatalf("doctor ended with %d: %s", code, out)
	}
}

// paste runs the commands of a finding in a shell.
func (o operator) paste(f admin.Finding) {
	o.Helper()
	if len(f.Commands) == 0 {
		o.Fatalf("the finding has no command: %+v", f)
	}
	troupe := broker.Command(o.T)
	for _, line := range f.Commands {
		if !strings.HasPrefix(line, "troupe cert ") && !strings.HasSuffix(line, strings.Join(o.flags, " ")) {
			o.Fatalf("%s lacks the flags %v", line, o.flags)
		}
		c := exec.Command("bash", "-c", line)
		c.Env = append(troupe.Env, "PATH="+filepath.Dir(troupe.Path)+":"+os.Getenv("PATH"))
		if out, err := c.CombinedOutput(); err != nil {
			o.Fatalf("%s: %v: %s", line, err, out)
		}
	}
}

func (o operator) wantText(f admin.Finding, parts ...string) {
	o.Helper()
	all := fmt.Sprintln(f.Severity, f.Summary, f.Evidence, f.Remedy)
	for _, part := range parts {
		if !strings.Contains(all, part) {
			o.Errorf("%q is not in %s", part, all)
		}
	}
}

// startCluster starts nodes whose journals fit on a small disk. The directories are those of the
// first nodes.
func startCluster(t *testing.T, nodes int, directories ...string) (*broker.Cluster, operator) {
	t.Helper()
	places := make([]broker.Place, nodes)
	for i := range places {
		places[i].Data = t.TempDir()
	}
	for i, dir := range directories {
		places[i].Data = dir
	}
	c := broker.NewCluster(t, places, "journal.file.bytes=1048576", "journal.files=2")
	return c, operator{t, []string{"-b", strings.Join(c.Addrs(), ",")}}
}
