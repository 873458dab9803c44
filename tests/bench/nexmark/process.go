//go:build integration

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/tests/peers/warm"
)

// process runs the applications of one side, one at a time. It reads a line for each order: "start
// APP", or "stop", which it answers when the application has stopped. It ends with its input.
type process struct {
	command *exec.Cmd
	orders  io.Writer
	answers *bufio.Reader
	// alive ends with the process.
	alive context.Context
	done  chan struct{}
}

// startProcess starts a program whose errors go to the file log.
func startProcess(ctx context.Context, log string, args []string) (*process, error) {
	p := &process{command: exec.CommandContext(ctx, args[0], args[1:]...), done: make(chan struct{})}
	complaints, err := os.Create(log)
	if err != nil {
		return nil, err
	}
	defer complaints.Close()
	p.command.Stderr = complaints
	p.orders, err = p.command.StdinPipe()
	if err != nil {
		return nil, err
	}
	answers, err := p.command.StdoutPipe()
	if err == nil {
		err = p.command.Start()
	}
	if err != nil {
		return nil, err
	}
	p.answers = bufio.NewReader(answers)
	alive, end := context.WithCancelCause(ctx)
	p.alive = alive
	go func() {
		defer close(p.done)
		_ = p.command.Wait() // ProcessState has the same
		text, _ := os.ReadFile(log)
		end(fmt.Errorf("the process has ended (%v)\n%s", p.command.ProcessState, text))
	}()
	return p, nil
}

func (p *process) start(app string) error {
	_, err := fmt.Fprintln(p.orders, "start", app)
	return p.explain(err)
}

func (p *process) stop() error {
	_, err := fmt.Fprintln(p.orders, "stop")
	if err == nil {
		_, err = p.answers.ReadString('\n')
	}
	return p.explain(err)
}

// explain replaces an error of the process's pipes by the reason why it has ended.
func (p *process) explain(err error) error {
	if err == nil {
		return nil
	}
	<-p.done
	return context.Cause(p.alive)
}

// kill sends SIGKILL and waits for the end.
func (p *process) kill() {
	_ = p.command.Process.Kill() // it may have ended
	<-p.done
}

func (p *process) file(name string) string {
	return filepath.Join("/proc", strconv.Itoa(p.command.Process.Pid), name)
}

func (p *process) startMeter() warm.Meter { return warm.StartMeter(p.command.Process.Pid) }

// resetPeak makes peak begin again with the present resident memory.
func (p *process) resetPeak() error { return os.WriteFile(p.file("clear_refs"), []byte("5"), 0) }

// peak returns the largest resident memory so far, in MiB.
func (p *process) peak() (float64, error) {
	text, err := os.ReadFile(p.file("status"))
	_, rest, _ := strings.Cut(string(text), "VmHWM:")
	var kib float64
	_, missing := fmt.Sscan(rest, &kib)
	return kib / 1024, errors.Join(err, missing)
}
