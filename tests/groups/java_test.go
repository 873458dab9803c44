//go:build integration

package groups

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

const application = "count"

// counting is a run of testdata/CountWords.java.
type counting struct {
	t       *testing.T
	ctx     context.Context
	broker  *broker.Broker
	client  *kgo.Client
	tools   string
	classes string
	// want are the results for the words that were produced, and totals their counts.
	want   []string
	totals map[string]int
}

// TestJavaStreamsCountsExactly runs Kafka Streams with group.protocol=streams, a repartition topic,
// a state store with a standby replica, and exactly_once_v2. Words keep arriving while a second
// instance joins, the first is killed, and the broker is killed.
func TestJavaStreamsCountsExactly(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	r := newCounting(t)
	first := r.start(1)
	r.awaitMembers(1)
	r.awaitProgress("with one instance")

	second := r.start(2)
	for _, m := range r.awaitMembers(2).Members {
		if active, standby := countTasks(m.Assignment.ActiveTasks), countTasks(m.Assignment.StandbyTasks); active != 4 || standby != 2 {
			t.Errorf("a member has %d active and %d standby tasks, want 4 and 2", active, standby)
		}
	}
	r.awaitProgress("with two instances")
	first.kill()
	r.awaitMembers(1)
	r.awaitProgress("after the kill of an instance")

	r.broker.Kill()
	r.broker.Start()
	r.awaitProgress("after the kill of the broker")
	r.awaitProgress("later")

	wait.Until(t, patience, "all results", func() bool { return len(r.results()) >= len(r.want) })
	if out := r.tool("--describe", "--group", application, "--members"); !strings.Contains(out, "ACTIVE") {
		t.Errorf("kafka-streams-groups shows no tasks:\n%s", out)
	}
	second.stop()
	if difference := broker.Difference(r.results(), r.want); difference != "" {
		t.Errorf("the output %s", difference)
	}
}

// TestJavaStreamsWarmUpAndRestart runs two static members of Kafka Streams. The second one warms up
// its tasks before it gets them, and then restarts without a rebalance.
func TestJavaStreamsWarmUpAndRestart(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	// Tasks move within the test's time only if a member reports that it has caught up.
	r := newCounting(t, "--set", "group.streams.num.warmup.replicas=1",
		"--set", "group.streams.acceptable.recovery.lag=500",
		"--set", "group.streams.task.offset.interval.ms=600000", "--set", "group.streams.session.timeout.ms=60000",
		"--set", "group.streams.num.standby.replicas=0")
	first := r.start(1, "group.instance.id=first")
	r.awaitMembers(1)
	r.awaitProgress("with one instance")

	static := []string{"group.instance.id=second", "state.dir=" + t.TempDir()}
	second, warmups := r.start(2, static...), 0
	var before kmsg.StreamsGroupDescribeResponseGroup
	wait.Until(t, patience, "each member has four tasks", func() bool {
		r.feed()
		before = r.describe()
		for _, m := range before.Members {
			warmups = max(warmups, countTasks(m.TargetAssignment.WarmupTasks))
		}
		return before.State == "Stable" && countTasks(before.Members[0].Assignment.ActiveTasks) == 4
	})
	if warmups != 1 {
		t.Errorf("the member had %d warm-up tasks at a time, want 1", warmups)
	}
	r.awaitProgress("with two instances")
	if out := r.tool("--describe", "--group", application, "--topology"); !strings.Contains(out, "topic: counts") {
		t.Errorf("kafka-streams-groups shows no sink:\n%s", out)
	}

	second.stop()
	second = r.start(2, static...)
	r.awaitProgress("after the restart")
	if after := r.awaitMembers(2); after.Epoch != before.Epoch {
		t.Errorf("the restart has raised the group's epoch from %d to %d", before.Epoch, after.Epoch)
	}
	wait.Until(t, patience, "all results", func() bool { return len(r.results()) >= len(r.want) })
	first.stop()
	second.stop()
	if difference := broker.Difference(r.results(), r.want); difference != "" {
		t.Errorf("the output %s", difference)
	}
}

func newCounting(t *testing.T, flags ...string) *counting {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	r := &counting{t: t, ctx: ctx, tools: broker.KafkaTools(t), classes: t.TempDir(), totals: map[string]int{}}
	_, err := exec.LookPath("javac")
	broker.Need(t, err != nil, "javac is missing: install JDK 25")
	compile := exec.CommandContext(ctx, "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-Xlint:all,-path,-classfile", "-Werror",
		"-cp", r.classPath(), "-d", r.classes, "testdata/CountWords.java")
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	flags = append([]string{"--set", "group.streams.session.timeout.ms=8000",
		"--set", "group.streams.heartbeat.interval.ms=500",
		"--set", "group.streams.initial.rebalance.delay.ms=500", "--set", "group.streams.num.standby.replicas=1",
		"--set", "transaction.abort.timed.out.transaction.cleanup.interval.ms=500"}, flags...)
	r.broker = broker.New(t, t.TempDir(), flags...)
	r.broker.Start()
	r.broker.CreateTopic(t, "words", 4, nil)
	r.broker.CreateTopic(t, "counts", 1, nil)
	r.client = r.broker.NewClient(t)
	context.AfterFunc(ctx, r.client.Close) // an idempotent producer ignores its context
	return r
}

func (r *counting) classPath() string {
	jars, err := os.ReadFile(filepath.Join(r.tools, "..", "classpath"))
	if err != nil {
		r.t.Fatal(err)
	}
	return strings.TrimSpace(string(jars))
}

// instance is a process of the application.
type instance struct {
	t     *testing.T
	cmd   *exec.Cmd
	input io.Closer
}

func (r *counting) start(number int, settings ...string) *instance {
	t, folder := r.t, r.t.TempDir()
	cmd := exec.CommandContext(r.ctx, "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-Djava.io.tmpdir="+folder,
		"-cp", r.classes+string(os.PathListSeparator)+r.classPath(), "CountWords",
		"application.id="+application, "bootstrap.servers="+r.broker.Addr, "state.dir="+folder,
		fmt.Sprintf("application.server=127.0.0.1:%d", number)) // only a name: nobody connects to it
	cmd.Args = append(cmd.Args, settings...)
	var output strings.Builder
	cmd.Stdout = &output
	cmd.Stderr = &output
	input, err := cmd.StdinPipe()
	if err == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	one := &instance{t, cmd, input}
	t.Cleanup(func() {
		one.kill()
		if text := output.String(); t.Failed() {
			t.Logf("the output of instance %d:\n%s", number, text[max(0, len(text)-6000):])
		}
	})
	return one
}

func (i *instance) kill() {
	i.cmd.Process.Kill()
	i.cmd.Wait()
}

func (i *instance) stop() {
	i.input.Close()
	if err := i.cmd.Wait(); err != nil {
		i.t.Errorf("the instance has not closed: %v", err)
	}
}

// feed produces some words.
func (r *counting) feed() {
	var records []*kgo.Record
	for range 10 {
		word := fmt.Sprint("word-", len(r.want)%37)
		r.totals[word]++
		r.want = append(r.want, fmt.Sprint(word, " ", r.totals[word]))
		records = append(records, &kgo.Record{Topic: "words", Key: fmt.Append(nil, len(r.want)), Value: []byte(word)})
	}
	if err := r.client.ProduceSync(r.ctx, records...).FirstErr(); err != nil {
		r.t.Fatal(err)
	}
}

// awaitMembers feeds words until the group is stable with some members.
func (r *counting) awaitMembers(n int) (d kmsg.StreamsGroupDescribeResponseGroup) {
	wait.Until(r.t, patience, fmt.Sprint("a stable group of ", n), func() bool {
		r.feed()
		d = r.describe()
		return d.State == "Stable" && len(d.Members) == n
	})
	return d
}

// describe returns an empty description if the broker gives none.
func (r *counting) describe() (d kmsg.StreamsGroupDescribeResponseGroup) {
	q := &kmsg.StreamsGroupDescribeRequest{Groups: []string{application}}
	resp, err := q.RequestWith(r.ctx, r.client.SeedBrokers()[0])
	if err != nil || len(resp.Groups) != 1 {
		return d
	}
	return resp.Groups[0]
}

// awaitProgress feeds words until the offsets of both subtopologies are beyond the words so far.
func (r *counting) awaitProgress(when string) {
	goal := int64(len(r.want))
	wait.Until(r.t, patience, "progress "+when, func() bool {
		r.feed()
		offsets, _ := kadm.NewClient(r.client).FetchOffsets(r.ctx, application) // an error is no progress
		sums := map[string]int64{}
		offsets.Each(func(o kadm.OffsetResponse) { sums[o.Topic] += o.At })
		return sums["words"] > goal && sums[application+"-totals-repartition"] > goal
	})
}

// results returns the committed output.
func (r *counting) results() (all []string) {
	records, err := broker.NewTail(r.t, r.broker.Addr, "counts").Read(r.ctx)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, one := range records {
		all = append(all, string(one.Value))
	}
	return all
}

func (r *counting) tool(args ...string) string {
	cmd := exec.CommandContext(r.ctx, filepath.Join(r.tools, "kafka-streams-groups.sh"), append([]string{"--bootstrap-server", r.broker.Addr}, args...)...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Errorf("kafka-streams-groups %q: %v", args, err)
	}
	return string(out)
}

func countTasks(all []kmsg.TaskIDs) (n int) {
	for _, one := range all {
		n += len(one.Partitions)
	}
	return n
}
