//go:build integration

package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestMain(m *testing.M) { testscript.Main(m, map[string]func(){"troupe": main}) }

// The scripts run the real command: "serve [ARGS]" starts a broker on free ports with its data in
// ./data and sets $KAFKA and $HTTP; "halt" ends it with SIGTERM, "crash" with SIGKILL. "up COUNT
// [ARGS]" runs a cluster with its data in ./cluster, and sets $KAFKA to the first node's address
// and $PID1, $PID2 … to the nodes' processes; its log is ./cluster.log, and "halt" ends it.
// "eventually PATTERN ARGS" repeats "troupe ARGS" until it succeeds and its output matches, or with
// "!" does not match. "exits CODE ARGS" runs "troupe ARGS", which must fail with that exit code.
// $REGISTRY is the address of a registry. "await FILE PATTERN" waits until a file matches, and sets
// $FOUND to the pattern's last group. Commands of testscript have priority: "stop" would end the
// script.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"serve":      serve,
			"up":         upScript,
			"eventually": eventuallyScript,
			"exits":      exitsScript,
			"await":      awaitScript,
			"halt":       func(ts *testscript.TestScript, neg bool, _ []string) { end(ts, neg, syscall.SIGTERM) },
			"crash":      func(ts *testscript.TestScript, neg bool, _ []string) { end(ts, neg, syscall.SIGKILL) },
		},
		Setup: func(env *testscript.Env) error {
			env.Setenv("TMPDIR", env.WorkDir)
			return nil
		},
	})
}

// scriptPatience bounds the waits of a script. Only a script that fails waits so long.
const scriptPatience = time.Minute

// servers are the running brokers by their data directory: scripts run in parallel.
var servers sync.Map

func serve(ts *testscript.TestScript, neg bool, args []string) {
	if neg {
		ts.Fatalf("! serve is not supported: use ! troupe server")
	}
	data := ts.MkAbs("data")
	c := exec.Command("troupe", append([]string{"server", "--data", data, "--listeners", "PLAINTEXT://127.0.0.1:0", "--http", "127.0.0.1:0"}, args...)...)
	c.Stderr = os.Stderr
	out, err := c.StdoutPipe()
	ts.Check(err)
	ts.Check(c.Start())
	servers.Store(data, c)
	ts.Defer(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	})
	line := make(chan string, 1)
	go func() {
		text, _ := bufio.NewReader(out).ReadString('\n')
		line <- text
	}()
	select {
	case text := <-line:
		var kafka, http string
		var pid int
		if _, err := fmt.Sscanf(cutRegistry(ts, text), "ready kafka=%s http=%s pid=%d", &kafka, &http, &pid); err != nil || pid != c.Process.Pid {
			ts.Fatalf("instead of the ready line it prints %q", strings.TrimSpace(text))
		}
		ts.Setenv("KAFKA", kafka)
		ts.Setenv("HTTP", http)
	case <-time.After(scriptPatience):
		ts.Fatalf("not ready within %v", scriptPatience)
	}
}

func upScript(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("write up COUNT [ARGS]")
	}
	c := exec.Command("troupe", append([]string{"cluster", "up", "--data", ts.MkAbs("cluster"), "--port", "0"}, args...)...)
	log, err := os.Create(ts.MkAbs("cluster.log"))
	ts.Check(err)
	ts.Defer(func() { _ = log.Close() })
	c.Stderr = io.MultiWriter(os.Stderr, log)
	out, err := c.StdoutPipe()
	ts.Check(err)
	ts.Check(c.Start())
	servers.Store(ts.MkAbs("data"), c)
	ts.Defer(func() {
		_ = c.Process.Signal(syscall.SIGTERM)
		_ = c.Wait()
	})
	lines := make(chan string, 100)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(out); s.Scan(); {
			lines <- s.Text()
		}
	}()
	for late := time.After(scriptPatience); ; {
		select {
		case line, more := <-lines:
			var node, pid int
			var kafka, http string
			if _, err := fmt.Sscanf(cutRegistry(ts, line), "node=%d kafka=%s http=%s pid=%d", &node, &kafka, &http, &pid); err == nil {
				ts.Setenv(fmt.Sprintf("PID%d", node), strconv.Itoa(pid))
				if node == 1 {
					ts.Setenv("KAFKA", kafka)
				}
			}
			if line == "ready" {
				return
			}
			if !more {
				ts.Fatalf("it has ended before it was ready")
			}
		case <-late:
			ts.Fatalf("not ready within %v", scriptPatience)
		}
	}
}

// cutRegistry moves the address of a registry from a line to $REGISTRY.
func cutRegistry(ts *testscript.TestScript, line string) string {
	found := regexp.MustCompile(` registry=(\S+)`).FindStringSubmatch(line)
	if found == nil {
		return line
	}
	ts.Setenv("REGISTRY", found[1])
	return strings.Replace(line, found[0], "", 1)
}

func exitsScript(ts *testscript.TestScript, _ bool, args []string) {
	err := ts.Exec("troupe", args[1:]...)
	if ended, ok := errors.AsType[*exec.ExitError](err); !ok || strconv.Itoa(ended.ExitCode()) != args[0] {
		ts.Fatalf("it has ended with %v, want exit code %s", err, args[0])
	}
}

func eventuallyScript(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 {
		ts.Fatalf("write eventually PATTERN ARGS")
	}
	pattern, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	for late := time.Now().Add(scriptPatience); ; time.Sleep(100 * time.Millisecond) {
		err := ts.Exec("troupe", args[1:]...)
		if err == nil && pattern.MatchString(ts.ReadFile("stdout")) != neg {
			return
		}
		if time.Now().After(late) {
			ts.Fatalf("not as expected within %v; the last error is %v", scriptPatience, err)
		}
	}
}

func awaitScript(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("write await FILE PATTERN")
	}
	pattern, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	for late := time.Now().Add(scriptPatience); ; time.Sleep(20 * time.Millisecond) {
		content, err := os.ReadFile(ts.MkAbs(args[0]))
		if found := pattern.FindSubmatch(content); found != nil {
			ts.Setenv("FOUND", string(found[len(found)-1]))
			return
		}
		if time.Now().After(late) {
			ts.Fatalf("no match within %v (%v):\n%s", scriptPatience, err, content)
		}
	}
}

func end(ts *testscript.TestScript, neg bool, by syscall.Signal) {
	s, _ := servers.Load(ts.MkAbs("data"))
	c := s.(*exec.Cmd)
	ts.Check(c.Process.Signal(by))
	err := c.Wait()
	if failed := err != nil && by != syscall.SIGKILL; failed != neg {
		ts.Fatalf("it ended with %v", err)
	}
}
