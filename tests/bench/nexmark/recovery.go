//go:build integration

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// probeCount is enough for all partitions.
	probeCount = 1000
	// recoveryLimit is how long the results of probes may take.
	recoveryLimit = 20 * time.Minute
)

// recovery measures how soon an application with the large state works again. It sends probes: bids
// that are older than their rows. The result of a probe is the stored row, so it also shows that
// the state is back.
type recovery struct {
	*trial
	// reader has read the output so far, and final has its rows.
	reader *kgo.Client
	final  *results
	// sent is the number of calls of sendProbes.
	sent int64
}

// sendProbes sends probes for rows from all over the state that have had none, and returns their
// keys.
func (r *recovery) sendProbes(ctx context.Context) (map[string]bool, error) {
	r.sent++
	keys := map[string]bool{}
	var probes []*kgo.Record
	for i := range int64(probeCount) {
		probe := largeRecord(r.generator.rowBid(i*(r.figures.Results.Count/probeCount)+r.sent, firstTime))
		probes = append(probes, probe)
		keys[string(probe.Key)] = true
	}
	return keys, r.broker.produce(ctx, slices.Values(probes))
}

// probe sends probes and waits for all of their committed results.
func (r *recovery) probe() error {
	ctx, cancel := context.WithTimeout(r.process.alive, recoveryLimit)
	defer cancel()
	waiting, err := r.sendProbes(ctx)
	for err == nil && len(waiting) > 0 {
		fetches := r.reader.PollFetches(ctx)
		err = fetches.Err()
		for record := range fetches.RecordsAll() {
			if !record.Attrs.IsControl() && !r.final.has(record.Key, record.Value) {
				return fmt.Errorf("the row %x is not what it was: its result is %x", record.Key, record.Value)
			}
			delete(waiting, string(record.Key))
		}
	}
	return err
}

// measureKill kills the process while it has uncommitted work, and starts another at once. That
// includes the start of the JVM.
func (r *recovery) measureKill(ctx context.Context) error {
	r.progress("%s: SIGKILL", r.app)
	if _, err := r.sendProbes(ctx); err != nil {
		return err
	}
	time.Sleep(r.Commit / 4)
	began := time.Now()
	r.process.kill()
	if err := r.launch(ctx); err != nil {
		return err
	}
	if err := errors.Join(r.process.start(r.app), r.probe()); err != nil {
		return err
	}
	r.figures.KillSeconds = time.Since(began).Seconds()
	r.progress("%s: new output after %.2f s", r.app, r.figures.KillSeconds)
	return nil
}

// measureRestore stops the application, deletes its state and starts it in the same process. So the
// JVM is warm.
func (r *recovery) measureRestore() (err error) {
	r.progress("%s: restoring on an empty disk", r.app)
	if err := errors.Join(r.process.stop(), os.RemoveAll(r.dir), r.process.resetPeak()); err != nil {
		return err
	}
	began := time.Now()
	if err := errors.Join(r.process.start(r.app), r.probe()); err != nil {
		return err
	}
	r.figures.RestoreMiBPerSecond = float64(r.StateMiB) / time.Since(began).Seconds()
	r.figures.RestorePeakMiB, err = r.process.peak()
	r.progress("%s: restored %.0f MiB/s with %.0f MiB", r.app, r.figures.RestoreMiBPerSecond, r.figures.RestorePeakMiB)
	return err
}
