//go:build integration

package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/admin"
	"github.com/troupe-broker/troupe/sdk/schema"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/broker"
)

// mode is a way to run a plan.
type mode struct {
	// live is true if the inputs are written while the applications run.
	live       bool
	partitions int32
}

func (m mode) String() string {
	return fmt.Sprintf("%s-on-%d", map[bool]string{true: "live", false: "backlog"}[m.live], m.partitions)
}

// run is a plan in one mode, with topics and applications of its own.
type run struct {
	t    *testing.T
	addr string
	plan *plan
	mode mode
	*builder
	// ctx ends with the error of an application, if one fails.
	ctx    context.Context
	cancel context.CancelCauseFunc
	client *kgo.Client
	output *broker.Tail
	// apps has the copies of each application.
	apps map[string][]*streams.App
	// results has what each step has written to the output.
	results map[string][]event
}

func newRun(t *testing.T, addr string, registry *schema.Registry, name string, p *plan, m mode) *run {
	r := &run{t: t, addr: addr, plan: p, mode: m, results: map[string][]event{}}
	r.builder = &builder{prefix: name + ".", keys: codecOf(p.keyFormat, textKeys, registry), values: codecOf(p.valueFormat, textValues, registry)}
	r.ctx, r.cancel = context.WithCancelCause(t.Context())
	r.client = must(kgo.NewClient(kgo.SeedBrokers(addr), kgo.ProducerLinger(0), kgo.MetadataMinAge(50*time.Millisecond)))(r)
	t.Cleanup(r.client.Close)
	must(kadm.NewClient(r.client).CreateTopic(r.ctx, 1, 1, nil, r.prefix+"out"))(r)
	for _, topic := range p.topics {
		must(kadm.NewClient(r.client).CreateTopic(r.ctx, m.partitions, 1, nil, r.prefix+topic))(r)
	}
	r.output = broker.NewTail(t, addr, r.prefix+"out")
	return r
}

// must returns a function that returns the value, or ends a run with the error.
func must[T any](value T, err error) func(*run) T {
	return func(r *run) T {
		r.t.Helper()
		r.require(err)
		return value
	}
}

func (r *run) require(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%v\n%s", errors.Join(err, context.Cause(r.ctx)), r.plan.describe(nil))
	}
}

func (r *run) check() {
	if !r.mode.live {
		r.write()
		r.process(0, "", func() {})
		return
	}
	r.process(0, "", r.write)
	if r.mode.partitions == 1 {
		return
	}
	// A reset of an earlier application would write its output to the next one again.
	last := r.plan.applications - 1
	must(admin.NewClient(r.client).ResetStreams(r.ctx, r.appName(last)))(r)
	for _, s := range r.plan.steps {
		if s.application == last {
			delete(r.results, s.name)
		}
	}
	r.process(last, "after a reset, ", func() {})
}

func (r *run) appName(i int) string { return fmt.Sprint(r.prefix, "app", i) }

// process runs the applications from first on, calls meanwhile, and compares the results.
func (r *run) process(first int, when string, meanwhile func()) {
	ctx, cancel := context.WithCancel(r.ctx)
	var running sync.WaitGroup
	stop := func() {
		cancel()
		running.Wait()
	}
	client := must(sdk.Connect(ctx, r.addr))(r)
	defer client.Close()
	defer stop()
	r.apps = map[string][]*streams.App{}
	for i, topology := range r.build(r.plan)[first:] {
		name := r.appName(first + i)
		for range min(r.plan.copies, r.mode.partitions) {
			config := streams.Config{Dir: r.t.TempDir(), InMemory: !r.plan.onDisk, Memory: 16 << 20, Ordered: r.plan.needsOrdered && first+i == 0}
			app := must(streams.NewApp(client, name, topology, config))(r)
			r.apps[name] = append(r.apps[name], app)
			running.Go(func() {
				if err := app.Run(ctx); err != nil {
					r.cancel(err)
				}
			})
		}
		for _, app := range r.apps[name] {
			r.require(app.AwaitRunning(ctx))
		}
	}
	meanwhile()
	lag := r.await(func() bool { return r.firstWrong() == nil || r.excuse() != "" })
	excuse, details := r.excuse(), r.details()
	stop()
	r.require(context.Cause(r.ctx))
	if s := r.firstWrong(); s != nil && excuse != "" && lag == 0 {
		r.t.Skipf("%sthe step %s differs, as the application has reported: %s", when, s.name, excuse)
	} else if s != nil {
		r.t.Fatalf("%sthe step %s is wrong, at a lag of %d: it %s\n%s%s", when, s.name, lag, r.difference(s), r.plan.describe(s), details)
	}
	if lag > 0 {
		r.t.Fatalf("%sthe lag stays at %d\n%s%s", when, lag, r.plan.describe(nil), details)
	}
}

// excuse returns an application's report that a step combines an input with a repartition which
// that input feeds, or "". The manual promises no order there. Nor does it for results that a quiet
// task has held back, which must be late or reported. No other report excuses a result.
func (r *run) excuse() string {
	for _, copies := range r.apps {
		for _, app := range copies {
			status := app.Status()
			for _, reason := range status.Disorders {
				if strings.Contains(reason, "depends on an input of the task") || r.plan.afterHeld && strings.Contains(reason, "A quiet task") {
					return reason
				}
			}
			if r.plan.afterHeld && status.Late > 0 {
				return fmt.Sprint(status.Late, " records are late")
			}
		}
	}
	return ""
}

// await waits until the applications have no lag and done returns true, or until they stand still.
// It returns the lag.
func (r *run) await(done func() bool) (lag int64) {
	for before, since := int64(-1), time.Now(); time.Since(since) < *patience; time.Sleep(100 * time.Millisecond) {
		topics, isKnown := r.topicsRead()
		if !isKnown {
			r.require(context.Cause(r.ctx))
			continue
		}
		var committed int64
		var err error
		committed, lag, err = broker.Progress(r.ctx, kadm.NewClient(r.client), topics)
		r.require(err)
		if lag == 0 && done() {
			break
		}
		if committed != before {
			before, since = committed, time.Now()
		}
	}
	return lag
}

// topicsRead returns the inputs and repartitions of each application, once its tasks report them.
func (r *run) topicsRead() (all map[string][]string, isKnown bool) {
	all = map[string][]string{}
	for name, copies := range r.apps {
		topics := map[string]int64{}
		for _, app := range copies {
			for _, task := range app.Status().Tasks {
				if task.Role == streams.Active && len(task.Lag) == 0 {
					return nil, false
				}
				maps.Copy(topics, task.Lag)
			}
		}
		if len(topics) == 0 {
			return nil, false
		}
		all[name] = slices.Collect(maps.Keys(topics))
	}
	return all, true
}

// write writes the inputs and the closers. In a live run each record is acknowledged before the
// next is sent, and the applications catch up twice on the way.
func (r *run) write() {
	var batch []*kgo.Record
	flush := func() {
		r.require(r.client.ProduceSync(r.ctx, batch...).FirstErr())
		batch = nil
	}
	for i, in := range r.plan.inputs {
		batch = append(batch, r.record(in))
		if r.mode.live {
			flush()
		}
		if r.mode.live && (i+1)%(len(r.plan.inputs)/3+1) == 0 {
			r.await(func() bool { return true })
		}
	}
	// A step can hold back a closer until the next arrives, so each gets a day of its own.
	for day := range r.plan.closings {
		for _, topic := range r.plan.topics {
			for _, key := range r.closerKeys() {
				if topic != between {
					batch = append(batch, r.record(input{event: event{key: key, n: 1, at: time.Duration(day+1) * 24 * time.Hour}, topic: topic}))
				}
			}
		}
		flush()
	}
	flush()
}

// closerKeys returns a key for each partition of the inputs and of the repartitions. Those hash a
// key of the registry without its first five bytes, which name the schema.
func (r *run) closerKeys() (all []string) {
	partitioner := kgo.StickyKeyPartitioner(nil).ForTopic("")
	for _, skip := range []int{0, map[string]int{"Avro": 5}[r.plan.keyFormat]} {
		keys := make([]string, r.mode.partitions)
		for i := 0; slices.Contains(keys, ""); i++ {
			key := Key{fmt.Sprint(closerPrefix, i)}
			keys[partitioner.Partition(&kgo.Record{Key: must(r.keys.Encode(key))(r)[skip:]}, len(keys))] = key.ID
		}
		all = append(all, keys...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (r *run) record(in input) *kgo.Record {
	at := epoch.Add(in.at)
	record := &kgo.Record{Topic: r.prefix + in.topic, Key: must(r.keys.Encode(Key{in.key}))(r), Timestamp: at}
	if !in.tombstone {
		record.Value = must(r.values.Encode(Value{in.n, at.UnixMilli()}))(r)
	}
	if in.timeInValue {
		record.Timestamp = time.Now()
	}
	return record
}

// firstWrong reads the output, and returns the first step whose result is not that of the batch.
func (r *run) firstWrong() *step {
	for _, record := range must(r.output.Read(r.ctx))(r) {
		name, key, _ := strings.Cut(string(record.Key), " ")
		n, err := strconv.ParseInt(string(record.Value), 10, 64)
		if !(Key{key}).isCloser() {
			r.results[name] = append(r.results[name], event{key, n, record.Timestamp.Sub(epoch), err != nil})
		}
	}
	for _, s := range r.plan.steps {
		if r.difference(s) != "" {
			return s
		}
	}
	return nil
}

// difference describes how the result of a step differs from that of the batch, if it does.
func (r *run) difference(s *step) string {
	var got []string
	final := rows{}
	for _, e := range r.results[s.name] {
		got = append(got, e.String())
		final.apply(e)
	}
	if s.isTable {
		got = final.lines()
	}
	return broker.Difference(got, s.want)
}

// details returns the counts of the applications, and the inputs if they are wanted.
func (r *run) details() string {
	var text strings.Builder
	for name, copies := range r.apps {
		for _, app := range copies {
			fmt.Fprintf(&text, "\n%s: %+v %q", name, app.Status().Counts, app.Status().Disorders)
		}
	}
	if *showInputs {
		for _, in := range r.plan.inputs {
			fmt.Fprintf(&text, "\n%s: %v", in.topic, in.event)
		}
	}
	return text.String()
}
