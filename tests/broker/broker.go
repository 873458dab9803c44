// Package broker runs the real binary for other tests: one broker, or the nodes of a cluster, on
// loopback or in network namespaces. A test chooses the data directory, and starts and kills the
// process any number of times; the address stays the same. The package stops only processes that
// it started. It does not import the node, so its users are quick to link.
package broker

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// Command returns a command that runs the executable with args. It removes all TROUPE_ variables
// from the environment: most are settings, and TROUPE_CI and TROUPE_FULL are for the tests only.
func Command(t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	path, err := Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := exec.Command(path, args...)
	c.Env = slices.DeleteFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "TROUPE_") })
	return c
}

// Broker is one process with a fixed address and data directory.
type Broker struct {
	Addr string // HOST:PORT for Kafka clients
	HTTP string // HOST:PORT for operators; each start chooses a new port
	Data string // the data directory
	// Mesh is the HOST:PORT for other nodes, and NATS that for NATS clients; empty: there is none.
	Mesh, NATS string
	// Program is the executable of the next start; empty: Executable.
	Program string
	// Args are the further arguments of the next start.
	Args []string
	// Env has the further variables of the next start, as NAME=VALUE.
	Env []string

	t            *testing.T
	netnsCommand []string // the command that runs the process in its network namespace; empty: none
	cmd          *exec.Cmd
	out          *bufio.Reader // the process's standard output
	log          *os.File
	ready        map[string]string // the fields of the last ready line
}

// New prepares a broker on a free port. args are further arguments of "troupe server". Start runs
// it. The broker is killed when the test ends, and a failed test shows the end of the broker's log.
func New(t *testing.T, data string, args ...string) *Broker {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	b := &Broker{t: t, Data: data, Addr: freeAddr(t), Args: args, log: log}
	t.Cleanup(func() {
		b.Kill()
		log.Close()
		if t.Failed() {
			text := b.Log()
			t.Logf("the broker's log:\n%s", text[max(0, len(text)-6000):])
		}
	})
	return b
}

func freeAddr(t *testing.T) string {
	t.Helper()
	all, err := freeport.Find(1)
	if err != nil {
		t.Fatal(err)
	}
	return all[0]
}

// Start runs the process, waits for its ready line and returns how long that took.
func (b *Broker) Start() time.Duration {
	b.t.Helper()
	began := time.Now()
	b.Begin()
	b.AwaitReady()
	return time.Since(began)
}

// Begin runs the process without waiting until it is ready.
func (b *Broker) Begin() {
	b.t.Helper()
	args := append([]string{"server", "--data", b.Data, "--listeners", "PLAINTEXT://" + b.Addr, "--http", "127.0.0.1:0"}, b.Args...)
	b.cmd = Command(b.t, args...)
	b.cmd.Path = cmp.Or(b.Program, b.cmd.Path)
	b.cmd.Env = append(b.cmd.Env, b.Env...)
	if len(b.netnsCommand) > 0 {
		env := b.cmd.Env
		b.cmd = exec.Command(b.netnsCommand[0], append(b.netnsCommand[1:], b.cmd.Args...)...)
		b.cmd.Env = env
	}
	b.cmd.Stderr = b.log
	b.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := b.cmd.StdoutPipe()
	if err == nil {
		b.out = bufio.NewReader(out)
		err = b.cmd.Start()
	}
	if err != nil {
		b.cmd = nil
		b.t.Fatal(err)
	}
}

// AwaitReady waits for the ready line. It kills the process after a minute, which is longer than
// any start should take.
func (b *Broker) AwaitReady() {
	b.t.Helper()
	if err := b.readReady(); err != nil {
		b.t.Fatal(err)
	}
}

// TryStart is Start for a broker that may refuse. After an error, Wait returns its exit code.
func (b *Broker) TryStart() error {
	b.t.Helper()
	b.Begin()
	return b.readReady()
}

func (b *Broker) readReady() error {
	late := time.AfterFunc(time.Minute, func() { b.cmd.Process.Kill() })
	line, err := b.out.ReadString('\n')
	late.Stop()
	if err != nil || !strings.HasPrefix(line, "ready kafka=") {
		return fmt.Errorf("the broker was not ready within a minute: its output is %q, %v", line, err)
	}
	b.ready = map[string]string{}
	for field := range strings.FieldsSeq(line) {
		name, value, _ := strings.Cut(field, "=")
		b.ready[name] = value
	}
	b.HTTP = b.ready["http"]
	return nil
}

// Signal sends a signal to the process.
func (b *Broker) Signal(s os.Signal) {
	b.t.Helper()
	if err := b.cmd.Process.Signal(s); err != nil {
		b.t.Fatal(err)
	}
}

// Runs reports whether the process was started and neither Wait nor Kill has ended it.
func (b *Broker) Runs() bool { return b.cmd != nil }

// Wait waits until the process ends by itself. It returns the exit code, or -1 if a signal ended
// the process.
func (b *Broker) Wait() int {
	b.cmd.Wait()
	code := b.cmd.ProcessState.ExitCode()
	b.cmd = nil
	return code
}

// BytesRead returns how many bytes the process has read so far, from files and sockets.
func (b *Broker) BytesRead() (n int64) {
	b.t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", b.cmd.Process.Pid))
	if err == nil {
		_, err = fmt.Sscanf(string(text), "rchar: %d", &n)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return n
}

// Kill ends the process with SIGKILL and waits for its end. It does nothing if no process runs.
func (b *Broker) Kill() {
	if b.cmd == nil {
		return
	}
	b.cmd.Process.Kill()
	b.cmd.Wait()
	b.cmd = nil
}

// Log returns what all processes of this broker have written to standard error.
func (b *Broker) Log() string {
	text, _ := os.ReadFile(b.log.Name())
	return string(text)
}

// AwaitLog waits until the log has all these texts. A broker writes its log in the background, so
// a client can have the answer to a request before the log has the line about it.
func (b *Broker) AwaitLog(texts ...string) {
	b.t.Helper()
	wait.NoError(b.t, 90*time.Second, func() error {
		log := b.Log()
		for _, text := range texts {
			if !strings.Contains(log, text) {
				return fmt.Errorf("the log lacks %q", text)
			}
		}
		return nil
	})
}
