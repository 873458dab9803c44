//go:build integration

package sync

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/connect/builtin"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const patience = time.Minute

func sourceSettings(d *database, more ...string) []string {
	return slices.Concat(d.source, []string{"name=source", "topic.prefix=shop", "table.sync=true",
		"table.sync.pause.ms=200"}, more)
}

func sinkSettings(d *database, more ...string) []string {
	return slices.Concat(d.sink, []string{"name=" + d.product, `topics.regex=shop\..*`, "table.sync=true"}, more)
}

func startWorker(t *testing.T) *connecttest.Cluster {
	return connecttest.StartWith(t, worker.Options{Connectors: builtin.Connectors(), Log: slog.New(slog.DiscardHandler),
		Directories: []string{filepath.Dir(t.TempDir())}})
}

// runner is a command that a test can kill.
type runner struct {
	t       *testing.T
	args    []string
	log     *os.File
	running *exec.Cmd
	// ended gets the result of running.
	ended chan error
	// isOutage is set while the checks at a start may fail, and mayEnd if it was at the last start.
	isOutage, mayEnd bool
}

func newCommand(t *testing.T, args ...string) *runner {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	r := &runner{t: t, log: log, args: args}
	t.Cleanup(func() {
		r.kill()
		log.Close()
	})
	return r
}

// newRunner returns a "troupe connect run".
func newRunner(t *testing.T, brokers string, connectors ...[]string) *runner {
	dir := t.TempDir()
	r := newCommand(t, "connect", "run", "-b", brokers, "--allow-dir", filepath.Dir(dir))
	for i, settings := range connectors {
		content, err := json.Marshal(connecttest.Settings(settings...))
		must(t, err)
		r.args = append(r.args, filepath.Join(dir, fmt.Sprint(i, ".json")))
		must(t, os.WriteFile(r.args[len(r.args)-1], content, 0o600))
	}
	return r
}

// start does nothing if the command has been started, unless an outage has ended it since.
func (r *runner) start() {
	if r.running != nil && (!r.mayEnd || len(r.ended) == 0) {
		return
	}
	c, ended := broker.Command(r.t, r.args...), make(chan error, 1)
	c.Stdout = r.log
	c.Stderr = r.log
	must(r.t, c.Start())
	go func() { ended <- c.Wait() }()
	r.running = c
	r.ended = ended
	r.mayEnd = r.isOutage
}

func (r *runner) signal(s os.Signal) error {
	process := r.running
	r.running = nil
	if process == nil {
		return nil
	}
	_ = process.Process.Signal(s) // ended reports an earlier end
	return <-r.ended
}

func (r *runner) kill() { _ = r.signal(os.Kill) } // the error is the signal

func (r *runner) output() string {
	output, _ := os.ReadFile(r.log.Name())
	return string(output[max(len(output)-3000, 0):])
}

// pipeline syncs a source to some targets. capture and sinks can be one process.
type pipeline struct {
	t              *testing.T
	source         *database
	targets        []*database
	capture, sinks *runner
	// execute runs a step of a script, and compare returns the first difference.
	execute func(step string) error
	compare func() error
}

func newPipeline(t *testing.T, source *database, targets ...*database) *pipeline {
	return newPipelineAt(t, strings.Join(embed.Start(t).Addrs(), ","), source, targets...)
}

func newPipelineAt(t *testing.T, brokers string, source *database, targets ...*database) *pipeline {
	var sinks [][]string
	for _, d := range targets {
		sinks = append(sinks, sinkSettings(d))
	}
	return &pipeline{t: t, source: source, targets: targets, execute: source.execute,
		capture: newRunner(t, brokers, sourceSettings(source)), sinks: newRunner(t, brokers, sinks...),
		compare: func() error { return compareAll(t, source, targets...) }}
}

func (p *pipeline) start() {
	p.capture.start()
	p.sinks.start()
}

func (p *pipeline) explain(err error) error {
	if err == nil {
		return nil
	}
	if p.capture == p.sinks {
		return fmt.Errorf("%w\noutput:\n%s", err, p.capture.output())
	}
	return fmt.Errorf("%w\nsource:\n%s\nsinks:\n%s", err, p.capture.output(), p.sinks.output())
}

func (p *pipeline) awaitEqual(limit time.Duration) error {
	return p.explain(wait.Poll(limit, func() error {
		p.start()
		return p.compare()
	}))
}

// finish fails if a task or a table is stopped, or if a target has not stayed equal.
func (p *pipeline) finish(limit time.Duration) error {
	p.source.run(p.t, "CREATE TABLE zz_last (id int PRIMARY KEY); INSERT INTO zz_last VALUES (1)")
	if err := p.awaitEqual(limit); err != nil {
		return err
	}
	for _, r := range []*runner{p.capture, p.sinks} {
		if err := r.signal(os.Interrupt); err != nil {
			return p.explain(err)
		}
	}
	return p.explain(p.compare())
}
