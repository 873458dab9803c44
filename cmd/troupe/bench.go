package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/bench"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/when"
)

func newBench() *cobra.Command {
	return commandGroup("bench", "Benchmark a broker's throughput and latency", `  troupe bench produce --duration 30s
  troupe bench latency --rate 20000 --acks 1 --json`,
		newBenchOf("produce", "Measure producer throughput and latency, at full speed or a fixed rate", 0, bench.Load.Produce),
		newBenchOf("fetch", "Measure consumer throughput by reading a topic from the beginning", 0, bench.Load.Fetch),
		newBenchOf("latency", "Measure end-to-end latency while producing at a fixed rate", 1000, bench.Load.Latency))
}

// benchFlags are the flags of a bench command.
type benchFlags struct {
	clientFlags
	bench.Load
	partitions  int32
	replicas    int16
	compression string
	acks        string
	linger      time.Duration
	batch       int32
	force       bool
}

func newBenchOf(kind, short string, rate int, run func(bench.Load, context.Context) (bench.Result, error)) *cobra.Command {
	var m benchFlags
	c := m.attach(&cobra.Command{
		Use: kind, Short: short, Args: cobra.NoArgs,
		Example: fmt.Sprintf("  troupe bench %s --topic load --duration 10s", kind),
		RunE:    func(c *cobra.Command, _ []string) error { return m.run(c, run) },
	})
	f := c.Flags()
	f.StringVar(&m.Topic, "topic", "troupe-bench", "the topic; it is created if it does not exist")
	f.Var(when.Flag(&m.Duration, 10*time.Second), "duration", "how long to measure")
	f.Int32Var(&m.partitions, "partitions", 12, "how many partitions a new topic gets")
	f.Int16Var(&m.replicas, "replicas", -1, "how many replicas a new topic gets")
	if kind == "fetch" {
		return c
	}
	f.Var(when.Flag(&m.WarmUp, time.Second), "warm-up", "how long to run before measuring")
	f.IntVar(&m.Size, "size", 1024, "size of each value in bytes")
	f.IntVar(&m.Rate, "rate", rate, "records per second; 0 is unlimited")
	f.IntVar(&m.Clients, "clients", 1, "number of producers")
	f.StringVarP(&m.compression, "compression", "z", "none",
		"none, gzip, snappy, lz4 or zstd; all values are alike, so they shrink far more than real ones")
	f.StringVar(&m.acks, "acks", "all", "all, 1 or 0")
	f.Var(when.Flag(&m.linger, 0), "linger", "how long a producer waits to fill a batch")
	f.Int32Var(&m.batch, "batch-bytes", 1_000_000, "maximum batch size in bytes")
	f.BoolVar(&m.force, "force", false, "write to the topic even if it has other records")
	return c
}

func (m *benchFlags) run(c *cobra.Command, run func(bench.Load, context.Context) (bench.Result, error)) error {
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt)
	defer stop()
	if err := m.createTopic(ctx, c); err != nil {
		return err
	}
	finish := m.showProgress(c.ErrOrStderr())
	result, err := run(m.Load, ctx)
	finish()
	if err != nil {
		return err
	}
	return m.printResult(c, result)
}

func (m *benchFlags) createTopic(ctx context.Context, c *cobra.Command) error {
	m.Dial = func(o ...kgo.Opt) (*kgo.Client, error) { return m.dial(ctx, o...) }
	if m.compression != "" {
		p := produceFlags{compression: m.compression, acks: m.acks, partition: -1}
		options, err := p.options(m.Topic)
		if err != nil {
			return err
		}
		m.Options = append(options, kgo.ProducerBatchMaxBytes(m.batch), kgo.ProducerLinger(m.linger), kgo.MaxBufferedRecords(100_000))
	}
	return m.withClient(ctx, func(client *kgo.Client) error {
		r, err := kadm.NewClient(client).CreateTopic(ctx, m.partitions, m.replicas, nil, m.Topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			if c.Name() != "fetch" && !m.force && bench.HasOtherRecords(ctx, client, m.Topic) {
				return fmt.Errorf("%s has other records, and its consumers would get random bytes: "+
					"name another --topic, or add --force", m.Topic)
			}
			if c.Flags().Changed("partitions") || c.Flags().Changed("replicas") {
				printEscaped(c.ErrOrStderr(), "warning: %s exists, and keeps its partitions and replicas\n", m.Topic)
			}
			return nil
		}
		return fault.WithBrokerMessage(err, r.ErrMessage)
	})
}

// showProgress shows a progress bar while the load runs, if to is a terminal.
func (m *benchFlags) showProgress(to io.Writer) (finish func()) {
	if m.json || !isTerminal(to) {
		return func() {}
	}
	bar := progressbar.NewOptions64(-1, progressbar.OptionSetWriter(to), progressbar.OptionShowIts(), progressbar.OptionSetItsString("records"),
		progressbar.OptionShowCount(), progressbar.OptionThrottle(100*time.Millisecond), progressbar.OptionClearOnFinish())
	m.Progress = func(n int64) { _ = bar.Set64(n) }
	return func() { _ = bar.Finish() }
}

func (m *benchFlags) printResult(c *cobra.Command, r bench.Result) error {
	out := c.OutOrStdout()
	if m.json {
		return m.print(out, r, "", nil)
	}
	err := table(out, "RECORDS SECONDS RECORDS/S MB/S FAILED", func(row func(...any)) {
		row(r.Records, fmt.Sprintf("%.2f", r.Seconds), fmt.Sprintf("%.0f", r.RecordsSecond), fmt.Sprintf("%.1f", r.MegabytesSec), r.Failed)
	})
	if err != nil || r.Latency == nil {
		return err
	}
	fmt.Fprintf(out, "\nlatency in milliseconds\n")
	err = table(out, "P50 P90 P99 P99.9 MAX MEAN", func(row func(...any)) {
		t := r.Latency
		ms := func(v float64) string { return fmt.Sprintf("%.2f", v) }
		row(ms(t.P50), ms(t.P90), ms(t.P99), ms(t.P999), ms(t.Max), ms(t.Mean))
	})
	fmt.Fprintln(out)
	bench.PrintHistogram(out, r.Histogram, 50)
	if r.BatchesSecond > 0 {
		fmt.Fprintf(c.ErrOrStderr(), "\n%.0f batches per second, of %d bytes on average\n",
			r.BatchesSecond, r.BatchBytes)
	}
	return err
}
