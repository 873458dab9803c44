package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/apps/kafkaimage"
	"github.com/troupe-broker/troupe/node"
)

// serverFlags are the flags of the command.
type serverFlags struct {
	sources node.Sources
	data    string
	listen  string
	http    string
	nats    string
	schemas string
	id      int32
	cluster string
	join    []string
	expect  int32

	advertiseFrom string
	// standIn replaces all flags in the image that stands in for Kafka's; otherwise it is nil.
	standIn *kafkaimage.Broker
}

func init() {
	if len(os.Args) > 1 && os.Args[1] == "server" {
		node.ExecWithTimerSlack()
	}
}

func newServer() *cobra.Command {
	var s serverFlags
	c := &cobra.Command{
		Use: "server", Short: "Run a broker", Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return errors.New("it takes no arguments: name a file with --config, and a setting with --set")
			}
			return nil
		},
		Long: `Run a broker. Once it serves clients it prints one line to the standard output: ready kafka=ADDRESS http=ADDRESS pid=NUMBER console=URL.
With --nats and --registry, the line has nats=ADDRESS and registry=ADDRESS, too.

SIGTERM, SIGHUP or an interrupt stops it cleanly, even while it starts; a second one, half a second later or more, kills it.
No acknowledged record is lost either way. SIGQUIT writes the stacks of all goroutines to the log, and the broker continues.
Under systemd it can be a service of Type=notify.
A broker whose disk has failed exits with code 1: start it again.`,
		Example: `  troupe server
  troupe server --data /var/lib/troupe --listeners PLAINTEXT://:9092 --set num.partitions=3
  troupe server --config server.properties
  troupe server --registry localhost:8081
  TROUPE_LOG_RETENTION_MS=3600000 troupe server
  troupe server --data two --listeners PLAINTEXT://:9093 --http :9645 --cluster 127.0.0.1:6223 --join 127.0.0.1:6222`,
		RunE: func(c *cobra.Command, _ []string) error { return s.run(c) },
	}
	f := c.Flags()
	f.StringVar(&s.sources.File, "config", "", "a `file` of settings: YAML, or Kafka's server.properties")
	f.StringArrayVar(&s.sources.Set, "set", nil,
		"a setting, `name=value`; may be repeated (docs/reference/configuration.md)")
	f.StringVar(&s.data, "data", "", "the data `directory` (log.dirs; troupe-data)")
	f.StringVar(&s.listen, "listeners", "", "where to listen for Kafka clients, `NAME://HOST:PORT` (listeners; PLAINTEXT://localhost:9092)")
	f.StringVar(&s.advertiseFrom, "advertise-from", "",
		"wait for a line in this `file` and use it as advertised.listeners, for containers with random ports")
	f.StringVar(&s.http, "http", "", "where to listen for the console, metrics and health, `HOST:PORT` (http.listener; localhost:9644)")
	f.StringVar(&s.nats, "nats", "", "where to listen for NATS clients, `HOST:PORT` (nats.listener; none)")
	f.StringVar(&s.schemas, "registry", "", "where the schema registry listens, `HOST:PORT` (registry.listener; none)")
	f.Int32Var(&s.id, "node-id", 0, "the broker's `number` (node.id; 1, or what the cluster gives it if it joins one)")
	f.StringVar(&s.cluster, "cluster", "", "where to listen for other nodes, `HOST:PORT` (cluster.listen; none: a standalone node)")
	f.StringSliceVar(&s.join, "join", nil, "where another node of the cluster listens, `HOST:PORT`; may be repeated (cluster.join)")
	f.Int32Var(&s.expect, "bootstrap-expect", 0, "the `number` of nodes that form a new cluster together (bootstrap.expect)")
	return c
}

// killLogTimeout is how long the exit after a second signal waits for blocked output.
const killLogTimeout = 500 * time.Millisecond

// run prints the broker's error itself, so that it follows the log and cannot block the exit.
func (s *serverFlags) run(c *cobra.Command) error {
	logs := node.NewLogOutput(c.ErrOrStderr())
	defer logs.Flush(node.StopLogTimeout)
	if err := s.serve(c, logs); err != nil {
		printEscaped(logs, "troupe: %v\n", err)
		return errReported
	}
	return nil
}

func (s *serverFlags) serve(c *cobra.Command, logs *node.LogOutput) error {
	stopped := stopOnSignal(c.Context(), logs, func() { logs.Flush(killLogTimeout) })
	config, err := s.config(stopped, c, logs)
	if errors.Is(err, context.Canceled) {
		return nil // it was stopped while it waited for its address
	}
	if err != nil {
		return err
	}
	if err := addConsole(stopped, config); err != nil {
		return err
	}
	config.Balancer = runBalancer
	config.Mirrors = newMirrors
	if !config.Profile {
		// Without /debug/pprof the profile, which takes 2 MiB, cannot be read.
		runtime.MemProfileRate = 0
	}
	log := config.Logger(logs)
	slog.SetDefault(log) // libraries use the default logger
	starting := superviseStart(log)
	n, err := node.StartContext(stopped, config, logs)
	starting.end()
	if err != nil {
		if stopped.Err() != nil && errors.Is(err, context.Canceled) {
			return nil // it was asked to stop, and has stopped
		}
		return err
	}
	ready := n.Ready()
	if s.standIn != nil {
		ready += s.standIn.Provision(stopped, n)
	}
	printReadyLine(c.OutOrStdout(), ready, log)
	serving := superviseServing(log, n.Ready())
	select {
	case <-stopped.Done():
	case <-n.Failed(): // Close returns the failure
	}
	serving.end()
	defer superviseStop(log).end()
	return n.Close()
}

// printReadyLine leaves a blocked write running, so that the broker can still be stopped.
func printReadyLine(out io.Writer, line string, log *slog.Logger) {
	written := make(chan struct{})
	go func() {
		defer close(written)
		if _, err := fmt.Fprintln(out, line); err != nil {
			log.Warn("the ready line could not be written to the standard output", "err", err)
		}
	}()
	select {
	case <-written:
	case <-time.After(node.StartLogTimeout):
	}
}

func (s *serverFlags) config(ctx context.Context, c *cobra.Command, logs io.Writer) (*node.Config, error) {
	if s.standIn != nil {
		return s.standIn.Config, nil
	}
	s.sources.Env = os.Environ()
	s.sources.File = cmp.Or(s.sources.File, kafkaimage.ImageConfig())
	s.sources.Own = map[string]string{}
	for flag, setting := range map[string]string{"data": "log.dirs", "listeners": "listeners", "http": "http.listener", "nats": "nats.listener", "node-id": "node.id",
		"cluster": "cluster.listen", "bootstrap-expect": "bootstrap.expect", "registry": "registry.listener"} {
		if f := c.Flags().Lookup(flag); f.Changed {
			s.sources.Own[setting] = f.Value.String()
		}
	}
	if s.join != nil {
		s.sources.Own["cluster.join"] = strings.Join(s.join, ",")
	}
	if s.advertiseFrom != "" {
		advertised, err := s.sources.AwaitAdvertised(ctx, s.advertiseFrom, logs)
		if err != nil {
			return nil, err
		}
		s.sources.Own["advertised.listeners"] = advertised
	}
	config, err := node.Load(s.sources)
	if err == nil {
		err = kafkaimage.CheckContainer(config, s.sources)
	}
	return config, err
}

// runKafkaImage runs a program of the image that stands in for Kafka's.
func runKafkaImage(p kafkaimage.Program) int {
	c := &cobra.Command{}
	c.SetContext(context.Background())
	c.SetOut(p.Out)
	c.SetErr(p.Problems)
	p.Serve = func(b *kafkaimage.Broker) bool { return (&serverFlags{standIn: b}).run(c) == nil }
	return p.Run()
}
