//go:build integration

package releases

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
)

// process is a client that runs until it is stopped. A failed test shows its output.
type process struct {
	command *exec.Cmd
	log     *os.File
}

func startProcess(t *testing.T, command *exec.Cmd) *process {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	p := &process{command, log}
	command.Stdout = log
	command.Stderr = log
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, command.Start())
	t.Cleanup(func() {
		_ = command.Process.Kill() // it may have ended
		_ = command.Wait()         // the error is the signal
		log.Close()
		if output := p.output(); t.Failed() {
			t.Logf("%s:\n%s", command.Args, output[max(0, len(output)-6000):])
		}
	})
	return p
}

func (p *process) output() string {
	output, _ := os.ReadFile(p.log.Name())
	return string(output)
}

// stop ends the process in order, and checks its log.
func (p *process) stop(t *testing.T) {
	t.Helper()
	must(t, p.command.Process.Signal(syscall.SIGTERM))
	must(t, p.command.Wait())
	checkLog(t, p.output())
}

// troupe is [node.troupe] for a broker without logins.
func troupe(t *testing.T, b *broker.Broker, line string, args ...string) string {
	t.Helper()
	return withoutLogins(b).troupe(t, line, args...)
}

// troupe runs a command of the node's own program against it, and returns the standard output. The
// command has the words of line and then args, and must succeed within a minute.
func (n *node) troupe(t *testing.T, line string, args ...string) string {
	t.Helper()
	var out, log strings.Builder
	command := broker.Command(t, slices.Concat(strings.Fields(line), args, []string{"-b", n.bootstrap})...)
	command.Path = cmp.Or(n.Program, command.Path)
	command.Stdout = &out
	command.Stderr = &log
	must(t, command.Start())
	defer time.AfterFunc(time.Minute, func() { command.Process.Kill() }).Stop()
	if err := command.Wait(); err != nil {
		t.Fatalf("troupe %s: %v\n%s%s", line, err, &out, &log)
	}
	return strings.TrimSpace(out.String())
}
