package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/tests/peers/warm"
)

// smallRequests is the first load of a JVM. Code is compiled after a number of calls, so many small
// requests warm it sooner than a few large ones, and they do not fill the disk.
const smallRequests = "e2e --rate 10000 --size 100 --producers 4 --linger 0 --duration 5s"

// scenarioShare divides the limit of a warm-up for the load that follows the small requests.
const scenarioShare = 4

// warmUp calls work until its cost has levelled off, or for a share of the limit.
func (e *endpoint) warmUp(with string, share int, work func() (warm.Sample, error)) (warm.Result, error) {
	limit, err := warm.Limit()
	if err != nil {
		return warm.Result{}, err
	}
	r, err := warm.Up(limit/time.Duration(share), func() (warm.Sample, error) {
		s, err := work()
		if err == nil {
			fmt.Fprintf(os.Stderr, "  warming %s with %s: %.3g CPU s for a unit, %.0f %% compiling\n", e.name, with, s.CPU/s.Work, 100*s.Compiling/s.CPU)
		}
		return s, err
	})
	if err == nil {
		fmt.Fprintf(os.Stderr, "%s with %s: %v\n", e.name, with, r)
	}
	return r, err
}

// sample runs commands on a new topic, and returns the cost of the last for its gigabytes.
func (e *endpoint) sample(ctx context.Context, commands ...[]string) (warm.Sample, error) {
	topic := newTopicName()
	r, err := e.run(ctx, topic, commands...)
	s := warm.Sample{Work: r.number("gb"), CPU: r.number("broker_cpu_s"), Compiling: r.number("broker_compiling_s")}
	// A client's JVM is warmed with the broker's. The busier compilers of the two count.
	if client := r.number("library_cpu_s"); client > 0 && s.CPU > 0 {
		share := max(s.Compiling/s.CPU, r.number("library_compiling_share"))
		s.CPU += client
		s.Compiling = share * s.CPU
	}
	return s, errors.Join(err, e.remove(ctx, topic))
}

func (e *endpoint) warmWithSmallRequests(ctx context.Context, command string) (warm.Result, error) {
	return e.warmUp("small requests", 1, func() (warm.Sample, error) { return e.sample(ctx, strings.Fields(command)) })
}

// warmCommand prepares a JVM for a benchmark other than compare. Without a program it sends small
// requests. A program prints a line of JSON, whose figure --work is the amount of its work.
func warmCommand(ctx context.Context, o *options) (*report, error) {
	if len(o.pids) == 0 {
		return nil, errors.New("warm: --pids is needed")
	}
	e := &endpoint{name: o.bootstrap, bootstrap: o.bootstrap, pids: o.pids, replicas: o.rf}
	var warmed warm.Result
	var err error
	if len(o.program) == 0 {
		warmed, err = e.warmWithSmallRequests(ctx, smallRequests)
	} else {
		warmed, err = e.warmUp("the benchmark", scenarioShare, func() (warm.Sample, error) {
			m := warm.StartMeter(o.pids...)
			r, err := resultOf(ctx, o.program[0], o.program[1:]...)
			if o.work == "" {
				return m.Sample(1), err
			}
			return m.Sample(r.number(o.work)), err
		})
	}
	if err != nil {
		return nil, err
	}
	return &report{[]field{{"warm_s", warmed.Seconds}, {"levelled", warmed.Levelled}}}, nil
}
