//go:build integration

package fromkafka

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// patience bounds every wait. A JVM can need most of it to start on a busy machine.
const patience = 3 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// bounded returns a context for one step of a test.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// skipUnlessAll skips a costly test unless TROUPE_FULL is all.
func skipUnlessAll(t *testing.T) {
	t.Helper()
	if long.Sample(t, 1, 0) == 0 {
		t.SkipNow()
	}
}

func freeAddrs(t *testing.T, n int) []string {
	t.Helper()
	all, err := freeport.Find(n)
	must(t, err)
	return all
}

// writeLines writes a file in a new directory, and returns its path.
func writeLines(t *testing.T, name string, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	return path
}

// run runs a program to its end.
func run(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(bounded(t), args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", args[0], err, out)
	}
}

// jarsOf returns the class path of a POM's dependencies, which Maven downloads.
func jarsOf(t *testing.T, pom string) string {
	t.Helper()
	_, err := exec.LookPath("mvn")
	broker.Need(t, err != nil, "Maven is missing: apt-get install maven")
	list := filepath.Join(t.TempDir(), "classpath")
	run(t, "mvn", "-q", "-B", "-f", pom, "dependency:build-classpath", "-Dmdep.outputFile="+list)
	jars, err := os.ReadFile(list)
	must(t, err)
	return string(jars)
}

// java returns the command line of a JVM that starts quickly and stays small.
func java(classPath string, args ...string) []string {
	return append([]string{"java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Xmx384m", "-cp", classPath}, args...)
}

// process is a program in the background. It is killed when the test ends, and a failed test shows
// the end of its output.
type process struct {
	t     *testing.T
	name  string
	cmd   *exec.Cmd
	input io.Closer
	log   string
}

func start(t *testing.T, name string, args ...string) *process {
	t.Helper()
	p := &process{t: t, name: name, cmd: exec.Command(args[0], args[1:]...), log: filepath.Join(t.TempDir(), "log")}
	log, err := os.Create(p.log)
	must(t, err)
	defer log.Close()
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	p.input, err = p.cmd.StdinPipe()
	must(t, err)
	must(t, p.cmd.Start())
	t.Cleanup(func() {
		p.kill()
		if text := p.output(); t.Failed() {
			t.Logf("the output of %s:\n%s", name, text[max(0, len(text)-3000):])
		}
	})
	return p
}

func (p *process) output() string {
	text, _ := os.ReadFile(p.log) // start has created it
	return string(text)
}

func (p *process) kill() {
	p.cmd.Process.Kill()
	p.cmd.Wait()
}

// stop closes the standard input, at which the programs of these tests end cleanly.
func (p *process) stop() {
	p.t.Helper()
	defer time.AfterFunc(patience, func() { p.cmd.Process.Kill() }).Stop()
	p.input.Close()
	if err := p.cmd.Wait(); err != nil {
		p.t.Fatalf("%s has not ended cleanly: %v", p.name, err)
	}
}
