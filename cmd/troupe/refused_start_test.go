//go:build integration

package main

import (
	"bufio"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
)

// flakyPort relays to a broker, but refuses connections at first, and again after each of its first
// ones. So does a Service while network policies learn of a new pod.
func flakyPort(t *testing.T, target string) string {
	probe, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := probe.Addr().String()
	probe.Close()
	var open atomic.Pointer[net.Listener]
	t.Cleanup(func() {
		if l := open.Load(); l != nil {
			(*l).Close()
		}
	})
	pass := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	relay := func(listener net.Listener) bool {
		client, err := listener.Accept()
		if err != nil {
			return false
		}
		if server, err := net.Dial("tcp", target); err == nil {
			go pass(server, client)
			go pass(client, server)
		}
		return true
	}
	go func() {
		for round := 0; t.Context().Err() == nil; round++ {
			time.Sleep(700 * time.Millisecond)
			listener, err := net.Listen("tcp", address)
			if err != nil {
				continue
			}
			open.Store(&listener)
			for relay(listener) && round >= 4 {
			}
			listener.Close()
		}
	}()
	return address
}

func TestBackupAndWorkerOutlastRefusedConnections(t *testing.T) {
	t.Parallel()
	address := broker.Serve(t, nil)
	if code, _, problems := command("backup", "create", t.TempDir(), "-b", flakyPort(t, address)); code != exitOK ||
		!strings.Contains(problems, "waiting up to") {
		t.Errorf("the backup ends with %d: %s", code, problems)
	}

	program, err := broker.Executable()
	if err != nil {
		t.Fatal(err)
	}
	worker := exec.CommandContext(t.Context(), program, "connect", "worker", "--listen=127.0.0.1:0",
		"--advertise=connect:8083",
		"-b", flakyPort(t, address))
	var problems strings.Builder
	worker.Stderr = &problems
	out, err := worker.StdoutPipe()
	if err != nil || worker.Start() != nil {
		t.Fatal("the worker does not start", err)
	}
	line, _ := bufio.NewReader(out).ReadString('\n')
	worker.Process.Kill()
	worker.Wait()
	if !strings.HasPrefix(line, "ready url=http://connect:8083 ") {
		t.Errorf("the worker prints %q and %s", line, &problems)
	}
}
