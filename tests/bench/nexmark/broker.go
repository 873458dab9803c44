//go:build integration

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
)

// broker is the Troupe process, with a client of it.
type broker struct {
	command *exec.Cmd
	address string
	client  *kgo.Client
	admin   *kadm.Client
	// filled has the number of records of each topic of events.
	filled map[string]int64
}

var readyLine = regexp.MustCompile(`^ready kafka=(\S+)`)

// startBroker starts a broker without compaction, which would take CPU time from one side or the
// other by chance. A group waits just long enough for all of Java's threads.
func startBroker(ctx context.Context, binary, folder string, o options) (*broker, error) {
	b := &broker{filled: map[string]int64{}}
	b.command = exec.CommandContext(ctx, binary, "server", "--data", filepath.Join(folder, "broker"), "--http", "127.0.0.1:0",
		"--listeners", "PLAINTEXT://127.0.0.1:"+strconv.Itoa(o.port), "--set", "num.partitions="+strconv.Itoa(o.Partitions),
		"--set", "log.cleaner.enable=false", "--set", "log.retention.ms=-1", "--set", "group.initial.rebalance.delay.ms=100")
	log, err := os.Create(filepath.Join(folder, "broker.log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	b.command.Stderr = log
	out, err := b.command.StdoutPipe()
	if err == nil {
		err = b.command.Start()
	}
	if err != nil {
		return nil, err
	}
	for lines := bufio.NewScanner(out); b.address == "" && lines.Scan(); {
		if m := readyLine.FindStringSubmatch(lines.Text()); m != nil {
			b.address = m[1]
		}
	}
	if b.address == "" {
		text, _ := os.ReadFile(log.Name())
		return b, fmt.Errorf("the broker did not start: %s", text)
	}
	settings, err := sdk.OptionsWith(b.address, map[string]string{"compression.type": o.Compression})
	if err != nil {
		return b, err
	}
	b.client, err = kgo.NewClient(append(settings, kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)), kgo.MaxBufferedRecords(50_000),
		kgo.ProducerBatchMaxBytes(256<<10))...)
	b.admin = kadm.NewClient(b.client)
	return b, err
}

func (b *broker) close() {
	if b.client != nil {
		b.client.Close()
	}
	_ = b.command.Process.Kill() // it may have ended
	_ = b.command.Wait()
}

func (b *broker) create(ctx context.Context, topic string) error {
	_, err := b.admin.CreateTopic(ctx, -1, 1, nil, topic)
	return err
}

// produce returns when the broker has the records.
func (b *broker) produce(ctx context.Context, records iter.Seq[*kgo.Record]) error {
	first := kgo.AbortingFirstErrPromise(b.client)
	for r := range records {
		if ctx.Err() != nil {
			break
		}
		b.filled[r.Topic]++
		b.client.Produce(ctx, r, first.Promise())
	}
	return errors.Join(b.client.Flush(ctx), first.Err())
}

// topicsOf returns the topics whose names begin with that of an application.
func (b *broker) topicsOf(ctx context.Context, app string) ([]string, error) {
	all, err := b.admin.ListTopics(ctx)
	return slices.DeleteFunc(all.Names(), func(name string) bool { return !strings.HasPrefix(name, app+"-") }), err
}

func (b *broker) delete(ctx context.Context, topics ...string) error {
	for _, topic := range topics {
		if _, err := b.admin.DeleteTopic(ctx, topic); err != nil {
			return fmt.Errorf("deleting %s: %w", topic, err)
		}
		delete(b.filled, topic)
		b.client.PurgeTopicsFromClient(topic)
	}
	return nil
}

// repartitionName matches the internal topics that tasks read. Java ends those of a foreign-key
// join with "topic".
var repartitionName = regexp.MustCompile(`-(repartition|topic)$`)

// position is how far an application has come.
type position struct {
	// events is the number of committed events, and offsets the sum of all committed offsets.
	events, offsets int64
	// complete is true if nothing is left to read.
	complete bool
}

func (b *broker) positionOf(ctx context.Context, app string, inputs []string) (p position, err error) {
	committed, err := b.admin.FetchOffsets(ctx, app)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return p, err
	}
	committed.Each(func(o kadm.OffsetResponse) {
		p.offsets += max(o.At, 0)
		if slices.Contains(inputs, o.Topic) {
			p.events += max(o.At, 0)
		}
	})
	left := -p.events
	for _, topic := range inputs {
		left += b.filled[topic]
	}
	if left > 0 {
		return p, nil
	}
	topics, err := b.topicsOf(ctx, app)
	if err != nil {
		return p, err
	}
	ends, err := b.admin.ListEndOffsets(ctx, topics...)
	p.complete = true
	ends.Each(func(end kadm.ListedOffset) {
		// Java does not commit the offsets of the last markers, of which each thread can leave one.
		at, _ := committed.Lookup(end.Topic, end.Partition)
		if repartitionName.MatchString(end.Topic) && end.Offset-at.At > int64(runtime.NumCPU()) {
			p.complete = false
		}
	})
	return p, err
}

// outputOf returns the topic of an application's results.
func outputOf(app string) string { return app + "-output" }

// reader returns a client that reads the committed records of a topic, with the markers.
func (b *broker) reader(topic string) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(b.address), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords())
}
