//go:build integration

package packages

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// sandbox is a set of namespaces for mounts, processes and the network. All its processes end with
// the test.
type sandbox struct {
	t    *testing.T
	pid  string // of its first process
	stop func()
}

// needSandbox skips the test unless it can have sandboxes.
func needSandbox(t *testing.T) {
	t.Helper()
	long.Skip(t)
	tool(t, "ip")
	broker.Need(t, exec.Command("unshare", "--mount", "--net", "true").Run() != nil, "unshare cannot create namespaces: run the test as root")
}

// newSandbox runs a script with args as the first process. It returns after the script's first line
// of output.
func newSandbox(t *testing.T, script string, args ...string) *sandbox {
	t.Helper()
	c := exec.Command("bash", append([]string{"-euc", "mount --make-rprivate /\nip link set lo up\n" + script, "sandbox"}, args...)...)
	c.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setsid: true,
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC}
	var problems strings.Builder
	c.Stderr = &problems
	out, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	s := &sandbox{t: t, pid: strconv.Itoa(c.Process.Pid), stop: func() {
		c.Process.Kill()
		c.Wait()
	}}
	t.Cleanup(s.stop)
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		s.stop()
		t.Fatalf("the sandbox has not started: %s", &problems)
	}
	return s
}

// idle is the end of a script whose sandbox only holds its namespaces.
const idle = "\necho started\nexec sleep infinity"

// command returns a command that runs in the sandbox, with no variable but PATH.
func (s *sandbox) command(args ...string) *exec.Cmd {
	c := exec.Command("nsenter", append([]string{"--target", s.pid, "--all"}, args...)...)
	c.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	return c
}

// sh runs a script that must succeed, and returns all its output.
func (s *sandbox) sh(script string) string {
	s.t.Helper()
	return strings.TrimSpace(output(s.t, s.command("bash", "-euo", "pipefail", "-c", "exec 2>&1\n"+script)))
}

// start runs a command in the background. A failed test shows the end of its output.
func (s *sandbox) start(c *exec.Cmd) {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.t.TempDir(), "log"))
	must(s.t, err)
	c.Stdout = log
	c.Stderr = log
	must(s.t, c.Start())
	s.t.Cleanup(func() {
		s.stop()
		c.Wait()
		log.Close()
		if s.t.Failed() {
			text := read(s.t, log.Name())
			s.t.Logf("%s:\n%s", c, text[max(0, len(text)-3000):])
		}
	})
}

// inNetwork calls do on a thread in the sandbox's network, where the sockets that it opens stay.
func (s *sandbox) inNetwork(do func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer own.Close()
	other, err := os.Open("/proc/" + s.pid + "/ns/net")
	if err != nil {
		return err
	}
	defer other.Close()
	if err := unix.Setns(int(other.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(do(), unix.Setns(int(own.Fd()), unix.CLONE_NEWNET))
}

// dial connects to IP:PORT in the sandbox's network.
func (s *sandbox) dial(_ context.Context, network, address string) (conn net.Conn, err error) {
	err = s.inNetwork(func() error {
		conn, err = net.DialTimeout(network, address, 5*time.Second)
		return err
	})
	return conn, err
}

// get requests a path at IP:PORT under a host name, and fails unless the status is 200.
func (s *sandbox) get(address, host, path string) error {
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) { return s.dial(ctx, network, address) }
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	response, err := client.Get("http://" + host + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s%s: %s: %s", address, path, response.Status, body)
	}
	return err
}

// forward passes the connections to an address on, as an engine does for a published port.
func (s *sandbox) forward(from string, to func() string) {
	s.relay(from, func() (net.Conn, error) { return s.dial(context.Background(), "tcp", to()) })
}

// relay joins each connection to an address with a new one from connect.
func (s *sandbox) relay(from string, connect func() (net.Conn, error)) {
	var listener net.Listener
	must(s.t, s.inNetwork(func() (err error) {
		listener, err = net.Listen("tcp", from)
		return err
	}))
	s.t.Cleanup(func() { listener.Close() })
	relay := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := connect()
			if err != nil {
				client.Close()
				continue
			}
			go relay(client, server)
			go relay(server, client)
		}
	}()
}
