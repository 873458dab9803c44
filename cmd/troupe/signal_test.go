//go:build integration && linux

package main

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// process runs "troupe server".
type process struct {
	*exec.Cmd
	t   *testing.T
	out *bufio.Reader
	log bytes.Buffer
}

// heedHangups restores SIGHUP's default for the processes that tests start, also if the tests run
// under nohup.
var heedHangups = sync.OnceFunc(func() { signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) })

func startServer(t *testing.T, configure func(*exec.Cmd), args ...string) *process {
	t.Helper()
	heedHangups()
	b := &process{t: t, Cmd: exec.Command("troupe", append([]string{"server", "--data", t.TempDir(), "--listeners", "PLAINTEXT://127.0.0.1:0", "--http", "127.0.0.1:0"}, args...)...)}
	out, err := b.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	b.out = bufio.NewReader(out)
	b.Stderr = &b.log
	if configure != nil {
		configure(b.Cmd)
	}
	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if b.ProcessState == nil {
			_ = b.Process.Kill()
			_ = b.Wait()
		}
	})
	return b
}

func (b *process) ready() {
	b.t.Helper()
	if line, err := b.out.ReadString('\n'); !strings.HasPrefix(line, "ready ") {
		b.t.Fatalf("instead of the ready line it prints %q (%v)", line, err)
	}
}

func (b *process) send(signals ...syscall.Signal) {
	b.t.Helper()
	for _, s := range signals {
		if err := b.Process.Signal(s); err != nil {
			b.t.Error(err)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// stopped checks that the process has ended cleanly.
func (b *process) stopped() {
	b.t.Helper()
	late := time.AfterFunc(30*time.Second, func() { _ = b.Process.Kill() })
	defer late.Stop()
	if err := b.Wait(); err != nil || b.Stderr == &b.log && !strings.Contains(b.log.String(), "clean=true") {
		b.t.Errorf("it ended with %v:\n%s", err, &b.log)
	}
}

func TestEveryStopSignalStopsCleanly(t *testing.T) {
	for name, signals := range map[string][]syscall.Signal{
		"interrupt": {syscall.SIGINT}, "terminate": {syscall.SIGTERM}, "hangup": {syscall.SIGHUP},
		"twice": {syscall.SIGTERM, syscall.SIGTERM}, "terminal": {syscall.SIGHUP, syscall.SIGCONT, syscall.SIGTERM},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startServer(t, nil)
			b.ready()
			b.send(signals...)
			b.stopped()
		})
	}
	t.Run("before it is ready", func(t *testing.T) {
		t.Parallel()
		http := freeAddress(t)
		b := startServer(t, nil, "--cluster", "127.0.0.1:0", "--bootstrap-expect", "3", "--http", http)
		for range 1000 {
			if c, err := net.Dial("tcp", http); err == nil {
				c.Close()
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		b.send(syscall.SIGTERM)
		b.stopped()
	})
}

func freeAddress(t *testing.T) string {
	all, err := freeport.Find(1)
	if err != nil {
		t.Fatal(err)
	}
	return all[0]
}

// Signals with another purpose than to stop do not end the broker, and neither does the end of the
// process that reads its log.
func TestOtherSignalsDoNotStopTheBroker(t *testing.T) {
	t.Parallel()
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	b := startServer(t, func(c *exec.Cmd) { c.Stderr = write })
	write.Close()
	b.ready()
	read.Close()
	// The last one writes to the log, which has no reader.
	b.send(syscall.SIGPIPE, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGXFSZ, syscall.SIGQUIT)
	b.send(syscall.SIGTERM)
	b.stopped()
}

// A broker that nohup has started survives SIGHUP.
func TestABrokerUnderNohupSurvivesSIGHUP(t *testing.T) {
	t.Parallel()
	b := startServer(t, func(c *exec.Cmd) {
		c.Args = append([]string{"sh", "-c", `trap "" HUP; exec "$0" "$@"`, c.Path}, c.Args[1:]...)
		c.Path = "/bin/sh"
	})
	b.ready()
	b.send(syscall.SIGHUP)
	time.Sleep(50 * time.Millisecond)
	b.send(syscall.SIGTERM)
	b.stopped()
	if !strings.Contains(b.log.String(), `why="signal: terminated"`) {
		t.Errorf("the log has\n%s", &b.log)
	}
}

// The service manager gets the broker's state, at a socket with a path or an abstract one.
func TestTheServiceManagerIsNotified(t *testing.T) {
	for name, address := range map[string]string{"path": filepath.Join(t.TempDir(), "notify"), "abstract": "@troupe-test-" + filepath.Base(t.TempDir()) + "-" + freeAddress(t)} {
		t.Run(name, func(t *testing.T) {
			manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"})
			if err != nil {
				t.Fatal(err)
			}
			defer manager.Close()
			b := startServer(t, func(c *exec.Cmd) { c.Env = append(os.Environ(), "NOTIFY_SOCKET="+address, "WATCHDOG_USEC=100000") })
			hear := func(want string) {
				t.Helper()
				_ = manager.SetReadDeadline(time.Now().Add(20 * time.Second))
				for text := make([]byte, 4096); ; {
					n, err := manager.Read(text)
					if err != nil {
						t.Fatalf("%s does not come: %v", want, err)
					}
					if strings.Contains("\n"+string(text[:n])+"\n", "\n"+want+"\n") {
						return
					}
				}
			}
			hear("READY=1")
			b.ready()
			hear("WATCHDOG=1")
			b.send(syscall.SIGTERM)
			hear("STOPPING=1")
			b.stopped()
		})
	}
}

// blockOutput gives a command a full pipe as standard output and standard error.
func blockOutput(t *testing.T) func(*exec.Cmd) {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(reader.Close(), writer.Close()) })
	_ = writer.SetWriteDeadline(time.Now().Add(time.Second))
	if _, err := writer.Write(make([]byte, 4<<20)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("the pipe is not full: %v", err)
	}
	return func(c *exec.Cmd) {
		c.Stdout = writer
		c.Stderr = writer
	}
}

func TestBlockedOutputBlocksNoExit(t *testing.T) {
	blocked, data := blockOutput(t), t.TempDir()
	address := freeAddress(t)
	running := startServer(t, blocked, "--data", data, "--listeners", "PLAINTEXT://"+address)
	wait.NoError(t, time.Minute, func() error { return exec.Command("troupe", "topic", "list", "-b", address).Run() })

	second := startServer(t, blocked, "--data", data)
	defer time.AfterFunc(30*time.Second, func() { _ = second.Process.Kill() }).Stop()
	if err := second.Wait(); second.ProcessState.ExitCode() != exitFailed {
		t.Errorf("a failed start ended with %v", err)
	}
	running.send(syscall.SIGTERM)
	running.stopped()
}
