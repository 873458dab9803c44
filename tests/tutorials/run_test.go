//go:build integration

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// run is a tutorial with its feeder and its process.
type run struct {
	tutorial
	site
	t     *testing.T
	admin *kadm.Client
	// log has the output of all processes.
	log *os.File

	records []record
	// upgradedAt is the first record that the step of the second version gets.
	upgradedAt int
	// fed is the number of records that are written.
	fed     int
	feeder  *json.Encoder
	answers *bufio.Scanner

	process *exec.Cmd
	// ended is closed when the process has ended.
	ended chan struct{}

	tails    map[string]*broker.Tail
	received map[string][]*kgo.Record
}

func newRun(t *testing.T, tut tutorial, python string, s site) *run {
	r := &run{tutorial: tut, site: s, t: t, records: tut.input(s.seed), upgradedAt: upgradeAt,
		tails: map[string]*broker.Tail{}, received: map[string][]*kgo.Record{}}
	client, err := kgo.NewClient(kgo.SeedBrokers(s.addr), kgo.MetadataMinAge(50*time.Millisecond))
	r.require(err)
	r.admin = kadm.NewClient(client)
	t.Cleanup(client.Close)
	r.log, err = os.Create(filepath.Join(t.TempDir(), "log"))
	r.require(err)
	t.Cleanup(func() {
		r.log.Close()
		if text, _ := os.ReadFile(r.log.Name()); t.Failed() {
			t.Logf("the seed is %d, and the processes have logged:\n%s", s.seed, text[max(0, len(text)-4000):])
		}
	})
	feeder := r.command(python, "feed.py", s.addr, s.registry)
	in, inErr := feeder.StdinPipe()
	out, outErr := feeder.StdoutPipe()
	r.require(errors.Join(inErr, outErr, feeder.Start()))
	t.Cleanup(func() { feeder.Wait() })
	r.feeder = json.NewEncoder(in)
	r.answers = bufio.NewScanner(out)
	return r
}

func (r *run) require(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// command returns a command that is killed when the test ends.
func (r *run) command(program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(r.t.Context(), program, args...)
	c.Env = append(slices.DeleteFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "TROUPE_") }), asProgram+"=1")
	c.Stderr = r.log
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return c
}

// createTopics creates the inputs with four partitions, and the outputs with one.
func (r *run) createTopics() {
	counts := map[string]int32{}
	for _, topics := range r.reads {
		for _, name := range topics {
			counts[name] = 4
		}
	}
	for _, out := range slices.Concat(r.outputs, r.afterReset) {
		counts[out.topic] = 1
	}
	for name, n := range counts {
		_, err := r.admin.CreateTopic(r.t.Context(), n, 1, nil, name)
		r.require(err)
	}
}

// followOutputs prepares to read the outputs from their start.
func (r *run) followOutputs() {
	for _, out := range slices.Concat(r.outputs, r.afterReset) {
		r.tails[out.topic] = broker.NewTail(r.t, r.addr, out.topic)
	}
}

// feed writes the records up to an index at once.
func (r *run) feed(end int) {
	r.require(r.feeder.Encode(r.records[r.fed:end]))
	if !r.answers.Scan() {
		r.t.Fatal("feed.py has ended")
	}
	r.fed = end
}

// feedOneByOne is feed for a running application, which gets the records in the order of time.
func (r *run) feedOneByOne(end int) {
	for r.fed < end {
		r.feed(r.fed + 1)
	}
}

func (r *run) start(version int) {
	process := r.command(os.Args[0], "-b", r.addr, "-registry", r.registry, "-dir", filepath.Join(r.dir, r.name),
		"-version", fmt.Sprint(version), r.name)
	ended := make(chan struct{})
	r.require(process.Start())
	go func() {
		process.Wait()
		close(ended)
	}()
	r.t.Cleanup(func() { <-ended })
	r.process = process
	r.ended = ended
}

func (r *run) kill() {
	r.require(r.process.Process.Kill())
	<-r.ended
}

// stop ends the process cleanly, and checks that its last commit has added nothing wrong.
func (r *run) stop() {
	r.require(r.process.Process.Signal(syscall.SIGTERM))
	<-r.ended
	if !r.process.ProcessState.Success() {
		r.t.Fatalf("after SIGTERM the application has ended with %v", r.process.ProcessState)
	}
	if wrong := r.difference(); wrong != "" {
		r.t.Fatalf("after SIGTERM, %s", wrong)
	}
}

// progress returns the committed offsets and the lag of all services, with their repartitions.
func (r *run) progress() (committed, lag int64) {
	select {
	case <-r.ended:
		r.t.Fatalf("the application has ended with %v", r.process.ProcessState)
	default:
	}
	existing, err := r.admin.ListTopics(r.t.Context())
	r.require(err)
	topics := map[string][]string{}
	for group, inputs := range r.reads {
		topics[group] = slices.Concat(inputs, slices.DeleteFunc(existing.Names(), func(name string) bool {
			return !strings.HasPrefix(name, group+"-") || !strings.HasSuffix(name, "-repartition")
		}))
	}
	committed, lag, err = broker.Progress(r.t.Context(), r.admin, topics)
	if err != nil { // a topic can be listed before it has its leaders
		r.t.Log(err)
		return 0, 1
	}
	return committed, lag
}

func (r *run) awaitFirstCommit() {
	for end := time.Now().Add(*patience); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if committed, _ := r.progress(); committed > 0 {
			return
		}
	}
	r.t.Fatal("the application commits nothing")
}

// compare waits until the application has no lag, and its results are those of the batch.
func (r *run) compare(when string) {
	r.t.Helper()
	var committed, lag int64
	for before, since := int64(0), time.Now(); time.Since(since) < *patience; time.Sleep(150 * time.Millisecond) {
		committed, lag = r.progress()
		if lag == 0 && r.difference() == "" {
			return
		}
		if committed != before {
			before, since = committed, time.Now()
		}
	}
	r.t.Fatalf("%s, the application stands still at a lag of %d: %s", when, lag, r.difference())
}

// difference describes how the outputs differ from the batch results, if they do.
func (r *run) difference() string {
	ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
	defer cancel()
	want := r.batch(r.records[:r.fed], r.upgradedAt)
	for _, out := range r.outputs {
		records, err := r.tails[out.topic].Read(ctx)
		r.require(err)
		r.received[out.topic] = append(r.received[out.topic], records...)
		got, err := out.lines(r.received[out.topic])
		r.require(err)
		if wrong := broker.Difference(got, want[out.topic]); wrong != "" {
			return out.topic + " " + wrong
		}
	}
	return ""
}
