package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/topiccopy"
	"github.com/troupe-broker/troupe/internal/client/clientconfig"
	"github.com/troupe-broker/troupe/internal/client/partitioner"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/format/units"
	"github.com/troupe-broker/troupe/internal/format/when"
	"github.com/troupe-broker/troupe/internal/registry/rest"
)

type topicCopyFlags struct {
	clientFlags
	options                       topiccopy.Options
	registry                      registryFlags
	targetCluster, targetRegistry string
	configs                       []string
	rate                          string
}

func newTopicCopy() *cobra.Command {
	var t topicCopyFlags
	c := t.attach(&cobra.Command{
		Use: "copy FROM TO", Short: "Copy a topic's records to another topic or cluster", Args: cobra.ExactArgs(2),
		Long: `Copy a topic's committed records with their keys, headers and timestamps, in each key's order. TO is
created if it is missing. FROM/3 copies only partition 3.

Run the command again to continue after an interruption, or to add the records that have arrived since.
Consumers with isolation.level=read_committed see each record once. See docs/develop/replay.md.`,
		Example: `  troupe topic copy orders orders-v2 --partitions 24
  troupe topic copy orders incident --from 2026-11-20T12:00:00Z --to 2026-11-20T13:00:00Z
  troupe topic copy orders orders -b production.properties --target-cluster staging.properties`,
		RunE: t.run,
	})
	t.registry.flag(c, &t.clusterAddress, brokersLogin)
	f, o := c.Flags(), &t.options
	f.StringVar(&o.From.Text, "from", "start", "where to start: start, end, an offset or a time")
	f.StringVar(&o.To.Text, "to", "end", "stop before this offset or time")
	f.StringVar(&t.targetCluster, "target-cluster", "", "the cluster of TO: `HOST:PORT`, or a client.properties file with its login")
	f.StringVar(&t.targetRegistry, "target-registry", "", "the `URL` of that cluster's schema registry, if the file names none")
	f.Int32VarP(&o.Partitions, "partitions", "p", 0, "number of partitions of a new target; defaults to the source's")
	f.Int16VarP(&o.Replicas, "replicas", "r", 0, "replication factor of a new target")
	f.StringArrayVarP(&t.configs, "config", "c", nil, "a setting of a new target, `name=value`; may be repeated")
	f.StringVar(&o.Partitioner, "partitioner", "", "place keys with "+partitioner.Names)
	f.BoolVar(&o.OrderByTime, "order-by-time", false, "order a key that is in several partitions by its timestamps")
	f.BoolVar(&o.Append, "append", false, "allow a target that has other records")
	f.StringVar(&o.Name, "name", "", "the name of a separate copy between the same topics")
	f.BoolVar(&o.SkipDeleted, "skip-deleted", false, "continue if the source has deleted records before they were copied")
	f.BoolVar(&o.Raw, "raw", false, "copy to another cluster without comparing schema IDs")
	f.BoolVar(&o.OriginHeader, "origin-header", false, "name the source in a header of each record, instead of in origin.topics")
	f.StringVar(&o.CheckpointTopic, "checkpoint-topic", topiccopy.DefaultCheckpointTopic,
		"the compacted `topic` in the target's cluster that stores the progress")
	f.StringVar(&t.rate, "rate", "0", "maximum uncompressed `bytes` per second, such as 50MiB; 0 is unlimited")
	f.Var(when.Flag(&o.Timeout, deliveryTimeout), "timeout", "give up after this long without progress; 0 waits forever")
	return c
}

// parse completes the options.
func (t *topicCopyFlags) parse(from, to string) error {
	o := &t.options
	o.Source = topiccopy.Side{Dial: t.dial, Registry: t.registry.open}
	o.Target = topiccopy.Side{Topic: to, Dial: t.dial, Registry: sync.OnceValues(t.openTargetRegistry)}
	o.OtherCluster = t.targetCluster != ""
	if o.OtherCluster { // it gets none of the source's credentials
		var other clusterAddress
		other.configured = func() ([]kgo.Opt, error) { return clientconfig.Options(t.targetCluster, nil) }
		o.Target.Dial = func(ctx context.Context, options ...kgo.Opt) (*kgo.Client, error) {
			client, err := other.dial(ctx, options...)
			if err != nil { // the remedies of dial name the source's flags
				err = fmt.Errorf("check the address, TLS and login of --target-cluster %s: %w", t.targetCluster,
					cmp.Or(errors.Unwrap(err), err))
			}
			return client, err
		}
	}
	var errs [5]error
	o.Source.Topic, o.Partition, errs[0] = splitPartition(from)
	o.From.Spec, errs[1] = parseOffsetSpec("--from", o.From.Text)
	o.To.Spec, errs[2] = parseOffsetSpec("--to", o.To.Text)
	o.Settings, errs[3] = parsePairs("--config", t.configs)
	o.Rate, errs[4] = strconv.ParseInt(units.Convert("rate.bytes", strings.TrimSuffix(t.rate, "/s")), 10, 64)
	o.SchemaContext = t.registry.qualify("")
	switch {
	case errs[4] != nil || o.Rate < 0:
		return usagef("--rate %s: write bytes per second, such as 50MiB", t.rate)
	case checkPartitioner(o.Partitioner) != nil:
		return checkPartitioner(o.Partitioner)
	case t.targetRegistry != "" && !o.OtherCluster:
		return usagef("--target-registry is for --target-cluster, which is not given")
	}
	return cmp.Or(errs[:]...)
}

func checkPartitioner(name string) error {
	if name != "" && partitioner.ByName[name] == nil {
		return usagef("--partitioner %s: write %s", name, partitioner.Names)
	}
	return nil
}

// openTargetRegistry ignores the environment, which names the source's registry.
func (t *topicCopyFlags) openTargetRegistry() (*rest.Client, error) {
	properties, err := clientconfig.Properties(t.targetCluster, nil)
	address := cmp.Or(t.targetRegistry, properties["schema.registry.url"])
	if err != nil || address == "" {
		return nil, cmp.Or(err, errors.New("the target's registry is not named"))
	}
	return rest.Open(rest.Config{URL: withHost(address), Kafka: t.targetCluster})
}

func (t *topicCopyFlags) run(c *cobra.Command, args []string) error {
	for _, name := range []string{"from", "to", "target-cluster"} {
		if f := c.Flags().Lookup(name); f.Changed && f.Value.String() == "" {
			return usagef("--%s is empty", name)
		}
	}
	if err := t.parse(args[0], args[1]); err != nil {
		return err
	}
	report := struct {
		topiccopy.Result
		Warnings []string `json:"warnings,omitempty"`
	}{}
	progress := copyProgress{out: c.ErrOrStderr(), printed: time.Now()}
	t.options.Progress = progress.show
	t.options.Warn = func(warning string) {
		progress.clear()
		report.Warnings = append(report.Warnings, warning)
		printEscaped(c.ErrOrStderr(), "troupe: warning: %s\n", warning)
	}
	result, err := topiccopy.Run(stopOnSignal(c.Context(), c.ErrOrStderr(), nil), t.options)
	progress.clear()
	if err != nil {
		return err
	}
	out := c.OutOrStdout()
	t.printf(out, "copied %s to %s, %s in total\n", text.Plural(result.Records, "record"), args[1],
		text.Count(result.Total))
	if result.Partitioner != "" {
		t.printf(out, "keys are placed with %s\n", result.Partitioner)
	}
	report.Result = result
	return t.printJSON(out, report)
}

// copyProgress draws a bar on a terminal, and otherwise prints a line now and then.
type copyProgress struct {
	out     io.Writer
	bar     *progressbar.ProgressBar
	printed time.Time
}

func (p *copyProgress) show(done, total int64) {
	if p.bar == nil && total > 0 && isTerminal(p.out) {
		p.bar = progressbar.NewOptions64(total, progressbar.OptionSetWriter(p.out), progressbar.OptionShowCount(),
			progressbar.OptionClearOnFinish())
	}
	if p.bar != nil {
		_ = p.bar.Set64(done)
	} else if time.Since(p.printed) >= progressLineInterval {
		p.printed = time.Now()
		printEscaped(p.out, "copied %s of %s offsets\n", text.Count(done), text.Count(total))
	}
}

func (p *copyProgress) clear() {
	if p.bar != nil {
		_ = p.bar.Clear()
	}
}
