//go:build integration

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/tests/peers/warm"
)

const (
	pollInterval = 50 * time.Millisecond
	// settleTime is how long an application that seems complete must commit nothing more.
	settleTime = 500 * time.Millisecond
	// stallLimit is how long an application may commit nothing before that.
	stallLimit = 3 * time.Minute
)

// trial measures one query on one side.
type trial struct {
	*bench
	query     query
	side, app string
	// dir has the state of the process's applications.
	dir            string
	events, memory int64
	process        *process
	warmed         warm.Result
	figures        figures
}

func (b *bench) newTrial(q query, side string) *trial {
	t := &trial{bench: b, query: q, side: side, app: q.name + "-" + side, dir: filepath.Join(b.folder, "state"), events: b.Events,
		memory: b.MemoryMiB << 20}
	if q.name == largeRow {
		t.events = b.StateMiB << 20 / largeRowBytes * 5 / 4
		t.memory = b.StateMiB << 20 / 10
	}
	return t
}

// run measures, and then deletes the application's state and topics.
func (t *trial) run(ctx context.Context) error {
	if err := t.fill(ctx); err != nil {
		return err
	}
	if err := t.launch(ctx); err != nil {
		return err
	}
	defer func() { t.process.kill() }()
	if err := t.measureAll(ctx); err != nil {
		if t.process.alive.Err() != nil {
			return context.Cause(t.process.alive)
		}
		return err
	}
	if err := errors.Join(t.process.stop(), t.remove(ctx, t.app)); err != nil || t.query.name != largeRow {
		return err
	}
	return t.broker.delete(ctx, largeTopic) // the other side must not read the probes
}

func (t *trial) fill(ctx context.Context) error {
	for _, topic := range t.query.inputs {
		if t.broker.filled[topic] > 0 {
			continue
		}
		t.progress("filling %s", topic)
		if err := t.broker.create(ctx, topic); err != nil {
			return err
		}
		if err := t.broker.produce(ctx, t.generator.records(topic, t.events)); err != nil {
			return err
		}
	}
	return nil
}

// launch starts the side's process. The JVM gets the memory setting as its heap, and the collector
// with the highest throughput. Its compiler threads stay, so that their time can be subtracted.
func (t *trial) launch(ctx context.Context) error {
	const heapMin = 128 << 20
	self, err := os.Executable()
	if err != nil {
		return err
	}
	args := []string{self, serveCommand}
	if t.side == javaSide {
		args = []string{"java", fmt.Sprint("-Xmx", max(t.memory, heapMin)), "-XX:+UseParallelGC", "-XX:-UseDynamicNumberOfCompilerThreads",
			"-XX:+ExitOnOutOfMemoryError", "-XX:-UsePerfData", "-Djava.io.tmpdir=" + t.folder, "-cp", t.classPath, "Nexmark"}
	}
	args = append(args, "broker="+t.broker.address, "query="+t.query.name, "dir="+t.dir, "compression="+t.Compression,
		fmt.Sprint("memory=", t.memory), fmt.Sprint("commit=", t.Commit.Milliseconds()))
	if t.profiles != "" {
		args = append(args, "profile="+filepath.Join(t.profiles, t.query.name))
	}
	started, err := startProcess(ctx, filepath.Join(t.folder, t.app+".log"), args)
	if err == nil {
		t.process = started
	}
	return err
}

func (t *trial) remove(ctx context.Context, app string) error {
	topics, err := t.broker.topicsOf(ctx, app)
	return errors.Join(err, t.broker.delete(ctx, topics...), os.RemoveAll(t.dir))
}

func (t *trial) measureAll(ctx context.Context) error {
	if t.side == javaSide {
		t.progress("%s: warming up", t.app)
		if err := t.warmUp(t.process.alive); err != nil {
			return err
		}
	}
	if err := t.measureQuery(t.process.alive); err != nil {
		return err
	}
	reader, err := t.broker.reader(outputOf(t.app))
	if err != nil {
		return err
	}
	defer reader.Close()
	final := newResults(t.query.table)
	if err := final.read(ctx, reader, outputOf(t.app)); err != nil {
		return err
	}
	f := &t.figures
	f.Results = final.digest()
	t.progress("%s: %.2f CPU s for a million events, %.0f MiB, %.0f events/s, %d results", t.app, f.CPUPerMillion, f.PeakMiB,
		f.EventsPerSecond, f.Results.Count)
	if f.Results.Count == 0 {
		return errors.New("there are no results: raise -events")
	}
	if t.query.name != largeRow {
		return nil
	}
	r := recovery{trial: t, reader: reader, final: final}
	if slices.Contains(t.rows, killRow) {
		err = r.measureKill(ctx)
	}
	if err == nil && slices.Contains(t.rows, restoreRow) {
		err = r.measureRestore()
	}
	return err
}

// begin starts an application.
func (t *trial) begin(ctx context.Context, app string) error {
	if err := t.broker.create(ctx, outputOf(app)); err != nil {
		return err
	}
	return t.process.start(app)
}

// warmUp runs the query under other names until its CPU time for an event has levelled off.
func (t *trial) warmUp(ctx context.Context) error {
	limit, err := warm.Limit()
	if err != nil {
		return err
	}
	round := 0
	result, err := warm.Up(limit, func() (warm.Sample, error) {
		round++
		return t.sample(ctx, fmt.Sprintf("warm%d-%s", round, t.app))
	})
	if err != nil {
		return err
	}
	t.progress("%s: %v", t.app, result)
	t.warmed = result
	return t.process.resetPeak()
}

// sample runs an application for a while after its first commit, and then deletes it.
func (t *trial) sample(ctx context.Context, app string) (s warm.Sample, err error) {
	const sampleTime = 8 * time.Second
	meter := t.process.startMeter()
	if err := t.begin(ctx, app); err != nil {
		return s, err
	}
	began := time.Now()
	err = t.watch(ctx, app, func(p position) bool {
		if p.events == 0 {
			began = time.Now()
		}
		s = meter.Sample(float64(p.events))
		return p.complete || time.Since(began) > sampleTime
	})
	if err != nil {
		return s, err
	}
	return s, errors.Join(t.process.stop(), t.remove(ctx, app))
}

// measureQuery runs the application until it has committed all events.
func (t *trial) measureQuery(ctx context.Context) error {
	meter := t.process.startMeter()
	if err := t.begin(ctx, t.app); err != nil {
		return err
	}
	began := time.Now()
	var last position
	var used warm.Sample
	var ended time.Time
	err := t.watch(ctx, t.app, func(p position) bool {
		if p.offsets != last.offsets {
			last = p
			ended = time.Now()
			used = meter.Sample(float64(t.events) / 1e6)
		}
		return p.complete && time.Since(ended) > settleTime
	})
	peak, peakErr := t.process.peak()
	t.figures = figures{Events: t.events, MemoryMiB: float64(t.memory) / (1 << 20), PeakMiB: peak, WarmUp: t.warmed,
		CPUPerMillion: (used.CPU - used.Compiling) / used.Work, EventsPerSecond: float64(t.events) / ended.Sub(began).Seconds()}
	return errors.Join(err, peakErr)
}

// watch calls enough with the position of an application until it returns true.
func (t *trial) watch(ctx context.Context, app string, enough func(position) bool) error {
	const progressInterval = 10 * time.Second
	var last position
	for moved, shown := time.Now(), time.Now(); time.Since(moved) < stallLimit; time.Sleep(pollInterval) {
		p, err := t.broker.positionOf(ctx, app, t.query.inputs)
		if err != nil || enough(p) {
			return err
		}
		if p != last {
			last = p
			moved = time.Now()
		}
		if time.Since(shown) > progressInterval {
			shown = time.Now()
			t.progress("%s: %d of %d events", app, p.events, t.events)
		}
	}
	return fmt.Errorf("%s has committed nothing for %v", app, stallLimit)
}
