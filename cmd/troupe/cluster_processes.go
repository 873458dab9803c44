package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// nodeProcess is the process of a node.
type nodeProcess struct {
	number int
	args   []string
	cmd    *exec.Cmd
	ready  chan string   // receives the node's ready line
	ended  chan struct{} // closed when the process has ended
	err    error         // how it has ended
}

func (n *nodeProcess) start(stderr *lineWriter) error {
	out, err := n.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	problems, err := n.cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := n.cmd.Start(); err != nil {
		close(n.ended)
		return fmt.Errorf("node %d: %w", n.number, err)
	}
	go n.forwardOutput(out, problems, stderr)
	return nil
}

// forwardOutput passes on the node's output until the process has ended.
func (n *nodeProcess) forwardOutput(out, problems io.Reader, stderr *lineWriter) {
	var read sync.WaitGroup
	read.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if line, ready := strings.CutPrefix(lines.Text(), "ready "); ready {
				n.ready <- line
			}
		}
	})
	read.Go(func() {
		for lines := bufio.NewReader(problems); ; {
			line, err := lines.ReadString('\n')
			if line != "" {
				stderr.printf("node=%d %s", n.number, strings.TrimSuffix(line, "\n"))
			}
			if err != nil {
				return
			}
		}
	})
	read.Wait()
	n.err = n.cmd.Wait()
	close(n.ended)
}

// waitReady waits for a node and prints its ready line.
func (n *nodeProcess) waitReady(stopped context.Context, out io.Writer) (readyLine, error) {
	select {
	case line := <-n.ready:
		_, err := fmt.Fprintf(out, "node=%d %s\n", n.number, line)
		return parseReadyLine(line), err
	case <-n.ended:
		return nil, fmt.Errorf("node %d has ended before it was ready: %w", n.number, n.exitError())
	case <-stopped.Done():
		return nil, nil
	}
}

var errEnded = errors.New("without an error")

func (n *nodeProcess) exitError() error { return cmp.Or(n.err, errEnded) }

// watchNodes reports nodes that end, until stopped ends or no node is left.
func watchNodes(stopped context.Context, nodes []*nodeProcess, stderr *lineWriter) error {
	ended := make(chan *nodeProcess, len(nodes))
	for _, n := range nodes {
		go func() {
			<-n.ended
			ended <- n
		}()
	}
	for range nodes {
		select {
		case <-stopped.Done():
			return nil
		case n := <-ended:
			if stopped.Err() == nil {
				stderr.printf("troupe: node %d (pid %d) has ended: %v. To start it again:\n  %s", n.number, n.cmd.Process.Pid, n.exitError(), n.command())
			}
		}
	}
	if stopped.Err() == nil {
		return errors.New("all nodes have ended")
	}
	return nil
}

// command returns the shell command that starts the node.
func (n *nodeProcess) command() string {
	quoted := []string{n.cmd.Path}
	for _, a := range n.args {
		quoted = append(quoted, text.Quote(a))
	}
	return strings.Join(quoted, " ")
}

// stopNodes stops one node after the other, so that each can hand over its leaderships to those
// that still run.
func stopNodes(nodes []*nodeProcess, stderr *lineWriter) {
	for i := len(nodes) - 1; i >= 0; i-- {
		n := nodes[i]
		if n.cmd.Process == nil {
			continue
		}
		_ = n.cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		for waiting := true; waiting; {
			select {
			case <-n.ended:
				waiting = false
			case <-time.After(10 * time.Second):
				stderr.printf("troupe: node %d (pid %d) is still stopping", n.number, n.cmd.Process.Pid)
			}
		}
	}
}

func signalAll(nodes []*nodeProcess, by syscall.Signal) {
	for _, n := range nodes {
		if n.cmd.Process != nil {
			_ = n.cmd.Process.Signal(by) // it may have ended
		}
	}
}

// lineWriter writes whole lines from several nodes.
type lineWriter struct {
	mu sync.Mutex
	to io.Writer
}

func (t *lineWriter) printf(format string, values ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.to, format+"\n", values...)
}

// readyLine has the fields of a node's ready line, by their names.
type readyLine map[string]string

func parseReadyLine(line string) readyLine {
	fields := readyLine{}
	for field := range strings.FieldsSeq(line) {
		name, value, _ := strings.Cut(field, "=")
		fields[name] = value
	}
	return fields
}

// joinField returns a field of all nodes, each with a prefix, separated by commas.
func joinField(ready []readyLine, prefix, name string) string {
	var all []string
	for _, line := range ready {
		all = append(all, prefix+line[name])
	}
	return strings.Join(all, ",")
}
