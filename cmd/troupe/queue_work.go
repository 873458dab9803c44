package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/work"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
)

// The jobs at a time: by default for a service, and at most.
const serviceParallel, parallelMax = 16, 10_000

// queueWorkFlags are the flags of the command.
type queueWorkFlags struct {
	clientFlags
	topic, url, health string
	headers            []string
	parallel           int
	timeout, grace     time.Duration
}

func newQueueWork() *cobra.Command {
	var s queueWorkFlags
	c := s.attach(&cobra.Command{
		Use: "work NAME [-- COMMAND...]", Short: "Run a command for each job of a queue, or post each job to a service",
		Long: `Run a command for each job, with the job's value on its standard input. Exit code 0 finishes the job,
65 rejects it, and any other has it retried. The variables JOB_ID, JOB_ATTEMPT, JOB_KEY and JOB_HEADERS describe it.

With --url, post each job to a service instead. Status 2xx finishes the job, 400 and 422 reject it, and any other has
it retried. 429 and 503 slow the worker down, and cost the job no attempt. No jobs are taken while the service is
unreachable.

A dead letter has the end of the standard error, or the beginning of the response. A job can run more than once. The
jobs of a key run in order if the queue has share.key.order.enable=true. With --json, each run is one line of the
output, and the command's own output goes to the standard error.`,
		Example: `  troupe queue work thumbnails --parallel 4 -- php resize.php
  troupe queue work mail --url http://localhost:3000/jobs --health /health`,
		Args: cobra.MinimumNArgs(1), RunE: s.run,
	})
	f := c.Flags()
	f.StringVar(&s.url, "url", "", "post each job to this `URL`")
	f.StringVar(&s.health, "health", "", "take jobs only while this `path` or URL answers a GET with 2xx")
	f.StringArrayVarP(&s.headers, "header", "H", nil, "an HTTP `header` as 'Name: value', or @FILE; may be repeated")
	f.StringVar(&s.topic, "topic", "", "the topic with the jobs, if the queue has several or none yet")
	f.IntVar(&s.parallel, "parallel", 0, "how many jobs run at a time (default 1 for a command, 16 for --url)")
	f.Var(when.Flag(&s.timeout, 30*time.Minute), "job-timeout",
		"end a command that runs for longer; a service gets as long again, at least 1m; 0 is no limit")
	f.Var(when.Flag(&s.grace, 20*time.Second), "grace", "how long running jobs may go on after SIGTERM")
	return c
}

func (s *queueWorkFlags) run(c *cobra.Command, args []string) error {
	runner, kill, err := s.newRunner(c, args[1:])
	if err != nil {
		return usageError{err}
	}
	w, report := &work.Worker{Name: args[0], Runner: runner}, &jobReporter{c: c, asJSON: s.json, queue: args[0]}
	w.Report = report.outcome
	w.Paused = report.pause
	w.Slowed = func(cause error) { printEscaped(c.ErrOrStderr(), "troupe: slowing down for the service: %v\n", cause) }
	return s.withClient(c.Context(), func(probe *kgo.Client) error {
		settings, err := s.findQueue(c.Context(), probe, w.Name)
		if err != nil {
			return err
		}
		report.mustWarnOfKeys = settings != nil && settings["share.key.order.enable"] != "true"
		client, err := s.connectSDK(c.Context(), seedsOf(probe), kgo.WithLogger(new(work.Log)))
		if err != nil {
			return err
		}
		defer client.Close()
		w.Queue = sdk.NewTopic(client, s.topic, sdk.Bytes()).Queue(w.Name)
		w.Queue.Parallel = s.parallel
		w.Queue.Timeout = s.timeout
		w.Queue.Grace = s.grace
		return w.Run(stopOnSignal(c.Context(), c.ErrOrStderr(), kill))
	})
}

// newRunner checks the flags. kill ends the running jobs at once, and can be nil.
func (s *queueWorkFlags) newRunner(c *cobra.Command, command []string) (_ work.Runner, kill func(), _ error) {
	switch {
	case (s.url == "") == (len(command) == 0), len(command) > 0 && c.ArgsLenAtDash() != 1:
		return nil, nil, errors.New("write either a command after NAME and --, or --url")
	case c.Flags().Changed("parallel") && (s.parallel < 1 || s.parallel > parallelMax):
		return nil, nil, fmt.Errorf("--parallel %d: write 1 to %d", s.parallel, parallelMax)
	case s.url != "":
		service, err := s.newService()
		return service, nil, err
	case s.health != "" || len(s.headers) > 0:
		return nil, nil, errors.New("--health and --header need --url")
	}
	s.parallel = max(s.parallel, 1)
	out := c.OutOrStdout()
	if s.json {
		out = c.ErrOrStderr()
	}
	program, err := work.NewCommand(command, out, c.ErrOrStderr())
	return program, program.Kill, err
}

func (s *queueWorkFlags) newService() (*work.Service, error) {
	var headers []string
	for _, given := range s.headers {
		if path, isFile := strings.CutPrefix(given, "@"); isFile {
			content, err := os.ReadFile(path)
			if err != nil {
				return nil, fmt.Errorf("--header: %w", err)
			}
			given = strings.TrimPrefix(string(content), "\ufeff")
		}
		for line := range strings.Lines(given) {
			if strings.TrimSpace(line) != "" {
				headers = append(headers, line)
			}
		}
	}
	if s.parallel == 0 {
		s.parallel = serviceParallel
	}
	return work.NewService(s.url, s.health, headers, s.parallel)
}

// findQueue sets the topic, and returns the queue's settings; nil if they are unknown. A mistyped
// name must not create a queue, so only --topic makes a new group for another topic.
func (s *queueWorkFlags) findQueue(ctx context.Context, client *kgo.Client, name string) (map[string]string, error) {
	q, err := admin.NewClient(client).DescribeQueue(ctx, name)
	if errors.Is(err, admin.ErrUnknownGroup) {
		q, err = new(admin.Queue), nil
	}
	if err != nil {
		return nil, withRemedy(err)
	}
	switch topics := q.Topics(); {
	case s.topic != "":
	case len(topics) > 1:
		return nil, usagef("%s reads the topics %s: choose one with --topic", name, strings.Join(topics, ", "))
	default:
		s.topic = append(topics, name)[0]
	}
	if _, err := existingTopics(ctx, kadm.NewClient(client), s.topic); err != nil {
		return nil, fmt.Errorf("%w; 'troupe queue create' makes a queue", err)
	}
	return q.Settings, nil
}

// jobReporter prints what a worker does. The SDK logs the failures of jobs.
type jobReporter struct {
	c      *cobra.Command
	queue  string
	asJSON bool

	mu             sync.Mutex
	mustWarnOfKeys bool
}

func (r *jobReporter) outcome(job work.Job, outcome work.Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mustWarnOfKeys && job.Key != "" {
		r.mustWarnOfKeys = false
		printEscaped(r.c.ErrOrStderr(), "troupe: warning: the jobs of a key can overtake each other, "+
			"since %s lacks share.key.order.enable=true\n", r.queue)
	}
	if r.asJSON {
		// A closed log must not fail the job.
		_ = json.NewEncoder(jsonWriter{r.c.OutOrStdout()}).Encode(outcome)
	}
}

func (r *jobReporter) pause(cause error) {
	if cause != nil {
		printEscaped(r.c.ErrOrStderr(), "troupe: taking no jobs for now: %v\n", cause)
	} else {
		printEscaped(r.c.ErrOrStderr(), "troupe: taking jobs from %s\n", r.queue)
	}
}
