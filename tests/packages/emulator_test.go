//go:build integration

package packages

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const releaseVersion = "v1.2.3"

// releaseBinary builds the release for one SYSTEM/PROCESSOR, and returns the path of its program.
func releaseBinary(t *testing.T, system string) string {
	t.Helper()
	dir := t.TempDir()
	c := exec.Command("../../.ci/release", releaseVersion, dir, system)
	c.Env = append(os.Environ(), "GZIP_LEVEL=0")
	output(t, c)
	programs, err := filepath.Glob(filepath.Join(dir, "troupe-"+releaseVersion+"-*"))
	if err != nil || len(programs) != 1 {
		t.Fatalf("the release has the programs %v: %v", programs, err)
	}
	return programs[0]
}

// needPlatformTools skips the test unless it can have sandboxes and these programs.
func needPlatformTools(t *testing.T, programs ...string) {
	t.Helper()
	needSandbox(t)
	for _, name := range programs {
		_, err := exec.LookPath(name)
		broker.Need(t, err != nil, name+" is missing: run .ci/platform-tools")
	}
}

// desk is a sandbox with a working directory. Its command troupe is the program under test, and
// native is this machine's build. Clients reach the sandbox's own broker at the default port.
type desk struct {
	*sandbox
	dir string
	// env are further variables of its scripts.
	env []string
}

// newDesk takes the command line that starts the program under test.
func newDesk(t *testing.T, troupe string) desk {
	t.Helper()
	d := desk{sandbox: newSandbox(t, "mount -t proc proc /proc; mount -t tmpfs tmpfs /run"+idle), dir: t.TempDir()}
	must(t, os.Mkdir(d.dir+"/bin", 0o755))
	must(t, os.Symlink(executable(t), d.dir+"/bin/native"))
	must(t, os.WriteFile(d.dir+"/bin/troupe", []byte("#!/bin/sh\nexec "+troupe+` "$@"`+"\n"), 0o755))
	t.Cleanup(func() {
		d.stop()
		if !t.Failed() {
			return
		}
		logs, _ := filepath.Glob(d.dir + "/*.log")
		for _, log := range logs {
			text := read(t, log)
			t.Logf("%s:\n%s", filepath.Base(log), text[max(0, len(text)-3000):])
		}
	})
	return d
}

// script returns a command that runs a script in the working directory.
func (d desk) script(text string) *exec.Cmd {
	c := d.command("timeout", fmt.Sprint(patience.Seconds()), "bash", "-euo", "pipefail", "-c",
		`cd; PATH=$HOME/bin:$PATH`+"\n"+text)
	c.Env = append(c.Env, "HOME="+d.dir, "TMPDIR="+d.dir, "LANG=C.UTF-8", "TROUPE_BOOTSTRAP=localhost:9092",
		"WINEDEBUG=-all", "WINEDLLOVERRIDES=mscoree=;mshtml=")
	c.Env = append(c.Env, d.env...)
	return c
}

// run runs a script that must succeed, and returns its standard output.
func (d desk) run(t *testing.T, script string) string {
	t.Helper()
	return output(t, d.script(script))
}

// expect runs a script that must print exactly this text.
func (d desk) expect(t *testing.T, script, want string) {
	t.Helper()
	if got := d.run(t, script); got != want {
		t.Errorf("%s\nprints %q, want %q", script, got, want)
	}
}

// await repeats a script until it succeeds.
func (d desk) await(t *testing.T, script string) {
	t.Helper()
	wait.For(t, patience, script, func() error {
		if out, err := d.script(script).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// background starts a command that writes to NAME.log.
func (d desk) background(t *testing.T, name, command string) {
	t.Helper()
	d.run(t, fmt.Sprintf("%s >%[2]s.log 2>&1 & echo $! >%[2]s.pid", command, name))
}

// kill ends a command of background with SIGKILL. Nothing reaps processes here, so the command has
// ended when only its first thread is left, as a zombie.
func (d desk) kill(t *testing.T, name string) {
	t.Helper()
	pid := strings.TrimSpace(read(t, filepath.Join(d.dir, name+".pid")))
	d.run(t, "kill -KILL "+pid)
	d.await(t, `[[ $(ps -L -o state= -p `+pid+`) = Z ]]`)
}

// serve starts a broker with the program troupe or native.
func (d desk) serve(t *testing.T, program string) {
	t.Helper()
	d.background(t, "server", program+" server --set log.initial.task.delay.ms=0"+
		" --set log.retention.check.interval.ms=200 --set log.cleaner.backoff.ms=200")
	d.await(t, "grep -q '^ready kafka=' server.log")
}
