package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// scenario is a list of load commands that run against every peer. The last one is measured.
type scenario struct {
	name, about string
	steps       []string
	figures     []string // the ratio is that of the first
	early       bool     // start the peer without waiting for it
	readsOnly   bool     // syncs make no difference, so only one variant of a peer runs
}

var throughput = []string{"msg_s", "mb_s", "broker_cpu_s_per_gb", "broker_cores", "client_cores", "broker_max_rss_mb", "broker_disk_write_mb"}

// scenarios are all scenarios. {D} and {W} stand for --duration and --warm, {D2} for twice and {W4}
// for four times that: Kafka needs 15 s to warm up with 1,000 partitions.
var scenarios = []scenario{
	{"small", "100 B, 12 partitions, 2 producers", []string{"produce --size 100 --producers 2 --duration {D} --warm {W}"}, throughput, false, false},
	{"kb", "1 KiB, 12 partitions, 2 producers", []string{"produce --producers 2 --duration {D} --warm {W}"}, throughput, false, false},
	{"many", "1 KiB, 1,000 partitions in turn, 2 producers", []string{"produce --partitions 1000 --producers 2 --duration {D} --warm {W4}"}, throughput, false, false},
	{"single", "1 KiB, 1 partition, one message at a time", []string{"produce --partitions 1 --inflight 1 --linger 0 --duration {D} --warm {W}"},
		append([]string{"msg_s", "ack_p50_ms", "ack_p99_ms", "ack_p999_ms"}, throughput[2:]...), false, false},
	{"fetch", "drain 2 GB of 1 KiB from 12 partitions, 2 consumers, the second time", []string{
		"produce --producers 2 --count 1953125 --duration 60s --keep", "consume --consumers 2 --duration 60s", "consume --consumers 2 --duration 60s"},
		throughput, false, true},
	{"e2e", "20,000 msg/s of 1 KiB, 12 partitions, no linger", []string{"e2e --rate 20000 --linger 0 --duration {D2} --warm {W}"},
		[]string{"e2e_p99_ms", "e2e_p50_ms", "e2e_p999_ms", "ack_p50_ms", "ack_p99_ms", "acked_msg_s", "undelivered", "broker_cores", "client_cores"}, false, false},
	{"e2e-300", "20,000 msg/s of 1 KiB, 300 partitions, no linger", []string{"e2e --partitions 300 --rate 20000 --linger 0 --duration {D2} --warm {W4}"},
		[]string{"e2e_p99_ms", "e2e_p50_ms", "e2e_p999_ms", "ack_p50_ms", "ack_p99_ms", "acked_msg_s", "undelivered", "broker_cores", "client_cores"}, false, false},
	{"bucket", "a NATS bucket of a million keys of 100 B, then put and get one at a time", []string{"bucket --size 100 --duration {D2}"}, bucketResults, false, false},
	{"history", "the same with 100,000 keys that have five values each", []string{"bucket --size 100 --count 100000 --history 5 --duration {D2}"}, bucketResults, false, false},
	{"start", "process start to first acknowledged message; then idle", []string{"first --settle 10s --duration 60s"},
		[]string{"start_ms", "idle_rss_mb", "broker_cores"}, true, false},
}

const compareUsage = `usage: load compare [flags] SCENARIO... -- TARGET TARGET...
targets: kafka kafka-fsync jetstream jetstream-sync null null-sync null-wal, troupe (started by $TROUPE_START,
         which prints: BOOTSTRAP PID), or NAME=BOOTSTRAP:PIDS for one that already runs
scenarios (none: all):`

type comparison struct {
	peers         string
	port, rounds  int
	duration      time.Duration
	warm          time.Duration
	raw           io.Writer
	targets       []*peer
	executable    string
	wantScenarios []scenario
}

func compare(ctx context.Context, args []string) error {
	c, err := parseCompare(args)
	if err != nil {
		return err
	}
	for _, s := range c.wantScenarios {
		if err := c.run(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func parseCompare(args []string) (*comparison, error) {
	c := &comparison{}
	f := flag.NewFlagSet("compare", flag.ExitOnError)
	f.Usage = func() {
		fmt.Fprintln(f.Output(), compareUsage)
		for _, s := range scenarios {
			fmt.Fprintf(f.Output(), "  %-7s %s\n", s.name, s.about)
		}
		f.PrintDefaults()
	}
	f.StringVar(&c.peers, "peers", ".", "folder of the peers' scripts")
	f.IntVar(&c.port, "port", 17392, "port to start peers on; keep it and what lies 10,000 above it out of the ephemeral range")
	f.IntVar(&c.rounds, "rounds", 3, "runs of each target, alternating")
	f.DurationVar(&c.duration, "duration", 10*time.Second, "measured time of a run (e2e: twice that)")
	f.DurationVar(&c.warm, "warm", 4*time.Second, "load before that (many: four times that)")
	raw := f.String("raw", "", "append every run's JSON line to this file")
	f.Parse(args)
	names, targets, both := strings.Cut(strings.Join(f.Args(), " "), "--")
	if !both { // 'compare -- A B': the flag package has taken the -- away
		names, targets = "", names
	}
	for _, name := range strings.Fields(names) {
		i := slices.IndexFunc(scenarios, func(s scenario) bool { return s.name == name })
		if i < 0 {
			return nil, fmt.Errorf("compare: no scenario %q", name)
		}
		c.wantScenarios = append(c.wantScenarios, scenarios[i])
	}
	if c.wantScenarios == nil {
		c.wantScenarios = scenarios
	}
	for _, name := range strings.Fields(targets) {
		p, err := findPeer(name, c.peers)
		if err != nil {
			return nil, err
		}
		c.targets = append(c.targets, p)
	}
	if len(c.targets) == 0 {
		f.Usage()
		return nil, fmt.Errorf("compare: no targets")
	}
	c.raw = io.Discard
	if *raw != "" {
		file, err := os.OpenFile(*raw, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return nil, err
		}
		c.raw = file
	}
	var err error
	c.executable, err = os.Executable()
	return c, err
}

// run measures the targets in turn for c.rounds rounds, with one broker alive at a time, and prints
// the medians.
func (c *comparison) run(ctx context.Context, s scenario) error {
	fmt.Printf("\n%s: %s; medians of %d\n", s.name, s.about, c.rounds)
	results := map[string][]map[string]any{}
	for range c.rounds {
		for _, p := range c.targets {
			if s.readsOnly && strings.Contains(p.name, "-") || s.early && p.start == nil {
				continue
			}
			r, err := c.once(ctx, s, p)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil {
				fmt.Printf("%s %s: %v\n", s.name, p.name, err)
				continue
			}
			results[p.name] = append(results[p.name], r)
		}
	}
	c.print(s, results)
	return nil
}

var bucketResults = []string{"put_p99_ms", "put_p50_ms", "get_p99_ms", "get_p50_ms", "both_p99_ms", "concurrent_gets_s", "rss_mb", "fill_msg_s"}

// stepTimeout leaves JetStream the time to fill a bucket with one sync for each of a million keys.
const stepTimeout = 15 * time.Minute

// once starts the target, runs the scenario's steps and stops the target.
func (c *comparison) once(ctx context.Context, s scenario, p *peer) (result map[string]any, err error) {
	if err := p.up(ctx, c.port, s.early); err != nil {
		p.down(c.port)
		return nil, err
	}
	defer p.down(c.port)
	topic := fmt.Sprintf("%s%d", s.name, time.Now().UnixNano())
	for _, step := range s.steps {
		step = strings.NewReplacer("{D}", c.duration.String(), "{D2}", (2 * c.duration).String(), "{W}", c.warm.String(), "{W4}", (4 * c.warm).String()).Replace(step)
		args := append(strings.Fields(step), "--bootstrap", p.bootstrap, "--pids", p.pids, "--topic", topic)
		limited, stop := context.WithTimeout(ctx, stepTimeout)
		cmd := exec.CommandContext(limited, c.executable, args...)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		stop()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step, err)
		}
		fmt.Fprintf(c.raw, "{\"scenario\":%q,\"target\":%q,%s", s.name, p.name, out[1:])
		result = map[string]any{}
		if err := json.Unmarshal(out, &result); err != nil {
			return nil, err
		}
	}
	return result, nil
}

func (c *comparison) print(s scenario, results map[string][]map[string]any) {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(w, "\t%s\tratio\t%s\t\n", s.figures[0], strings.Join(s.figures[1:], "\t"))
	base := math.NaN()
	for _, p := range c.targets {
		runs := results[p.name]
		if len(runs) == 0 {
			continue
		}
		first := median(runs, s.figures[0])
		if math.IsNaN(base) {
			base = first
		}
		fmt.Fprintf(w, "%s\t%s\t%.2f\t", p.name, plain(first), first/base)
		for _, figure := range s.figures[1:] {
			fmt.Fprintf(w, "%s\t", plain(median(runs, figure)))
		}
		if n := median(runs, "errors"); n > 0 {
			fmt.Fprintf(w, "%v errors\t", n)
		}
		fmt.Fprintln(w)
	}
	w.Flush()
}

// plain formats a rounded number without an exponent.
func plain(f float64) string { return strconv.FormatFloat(rounded(f), 'f', -1, 64) }

func median(runs []map[string]any, figure string) float64 {
	var values []float64
	for _, r := range runs {
		if v, ok := r[figure].(float64); ok {
			values = append(values, v)
		}
	}
	if len(values) == 0 {
		return math.NaN()
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
