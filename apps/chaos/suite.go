package chaos

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"
)

// suite is all runs of one command.
type suite struct {
	options *options
	screen  *screen
	// repeat returns the command line that runs only one fault.
	repeat func(fault) string

	input *input
	usual baseline
	// commitsEarly is set if the service commits while it still has input, even without timed input.
	commitsEarly bool
	report       report
}

// test runs the service without faults and with each, and fills the report.
func (s *suite) test(ctx context.Context) error {
	if errUnsupported != nil {
		return errUnsupported
	}
	defer endDescendants()
	if err := s.findBaseline(ctx); err != nil {
		return err
	}
	s.screen.baseline(&s.report)
	for _, f := range s.options.faults {
		began := time.Now()
		v, err := s.try(ctx, f)
		if err != nil {
			return fmt.Errorf("%s: %w", f.kind, err)
		}
		v.Seconds = float64(time.Since(began).Milliseconds()) / 1000
		s.report.Faults = append(s.report.Faults, v)
		s.screen.verdict(v)
	}
	if !slices.ContainsFunc(s.report.Faults, func(v *verdict) bool { return v.Verdict != notReached }) {
		return errors.New("no fault was reached, so nothing was tested")
	}
	return nil
}

// run does one run. title names it in the progress.
func (s *suite) run(ctx context.Context, title string, f fault, isTimed bool) (*run, outcome, error) {
	debug.FreeOSMemory() // the last run's nodes would otherwise double the peak
	r := &run{options: s.options, input: s.input, usual: s.usual, fault: f, isTimed: isTimed,
		recorder: newRecorder(s.screen.line), status: func(state string) { s.screen.progress(title, state) }}
	o, err := r.execute(ctx)
	s.input = r.input
	return r, o, err
}

// findBaseline runs the service twice without faults.
func (s *suite) findBaseline(ctx context.Context) error {
	s.commitsEarly = true
	for number := 1; number <= 2; number++ {
		r, o, err := s.run(ctx, fmt.Sprintf("without faults, run %d of 2", number), fault{}, false)
		switch {
		case err != nil:
			return err
		case o.isStuck:
			return r.explained("without any fault, the service does not commit all its input: " + o.left)
		case len(o.results) == 0:
			return r.explained("the service has committed all input, but there are no results: " +
				"check that --results or --output names the place where it writes")
		}
		expected := o.results
		if number == 2 {
			var d difference
			expected, d = agree(s.usual.expected, o.results, s.options.atLeastOnce)
			if !d.isEmpty() {
				return disagreement(&d)
			}
		}
		p := s.usual.pace
		s.usual = baseline{expected: expected, produced: r.watch.traffic.produced,
			subscribed: r.watch.traffic.subscribed, pace: pace{
				commitGap: max(p.commitGap, o.pace.commitGap), lag: max(p.lag, o.pace.lag),
				flushGap: max(p.flushGap, o.pace.flushGap)}}
		s.commitsEarly = s.commitsEarly && r.watch.traffic.hasCommittedEarly
	}
	s.report.Input = s.input.count
	s.report.Results = s.usual.expected.count()
	return nil
}

func disagreement(d *difference) error {
	lines := slices.Concat([]string{"two runs without faults have different results. In the second:"},
		newVerdict("", d).summary(), []string{
			"Leave times, random IDs and the order of partitions out of the results, and check that --reset " +
				"removes them all.",
			"If a topic has running totals, add --last-per-key."})
	return errors.New(strings.Join(lines, "\n"))
}

// try returns the verdict on a fault.
func (s *suite) try(ctx context.Context, f fault) (*verdict, error) {
	switch {
	case f.kind.firesAt() == producing && len(s.usual.produced) == 0:
		return &verdict{Fault: f.kind, Verdict: notReached, Reason: "the service produces nothing"}, nil
	case f.kind == pause && s.options.instances == 1:
		return &verdict{Fault: f.kind, Verdict: notReached, Reason: "it needs a second instance"}, nil
	}
	isTimed := f.kind == killAfterCommit && !s.commitsEarly
	r, o, err := s.run(ctx, string(f.kind), f, isTimed)
	if err != nil {
		return nil, err
	}
	v := judge(r, o)
	if f.kind == killAfterCommit && !isTimed && v.Verdict == notReached {
		r, o, err = s.run(ctx, string(f.kind)+", with timed input", f, true)
		if err != nil {
			return nil, err
		}
		v = judge(r, o)
	}
	if !v.isFinding() {
		return v, nil
	}
	if len(r.watch.shots) == 0 {
		return nil, r.explained("the fault has not fired, but the run differs from those without faults:\n" +
			strings.Join(v.summary(), "\n"))
	}
	if topic := r.topicReadLate(); topic != "" {
		return nil, fmt.Errorf("without faults the service writes to %s, but it reads that topic only after a "+
			"restart: if it subscribes before the topic exists, create the topic with --reset. "+
			"Until then, this may be a false alarm:\n%s", topic, strings.Join(v.summary(), "\n"))
	}
	f = r.fired()
	v.Repeat = s.repeat(f)
	if err := explain(v, r, o); err != nil {
		return nil, err
	}
	return v, s.rerun(ctx, v, f, r.isTimed)
}

// rerun counts how often a finding comes back.
func (s *suite) rerun(ctx context.Context, v *verdict, f fault, isTimed bool) error {
	// The finding has had the whole time to settle. Its reruns wait only as long as the service needs.
	hasty := *s
	hasty.options = new(*s.options)
	hasty.options.settle = min(s.options.settle, 3*time.Second+2*s.usual.lag)
	for v.Reruns < s.options.reruns {
		title := fmt.Sprintf("%s: %s, rerun %d of %d", f.kind, v.headline(), v.Reruns+1, s.options.reruns)
		r, o, err := hasty.run(ctx, title, f, isTimed)
		if err != nil {
			return err
		}
		v.Reruns++
		if judge(r, o).isFinding() {
			v.FailedReruns++
		}
	}
	return nil
}
