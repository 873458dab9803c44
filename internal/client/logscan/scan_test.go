//go:build integration

package logscan_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/logscan"
	"github.com/troupe-broker/troupe/internal/client/polling"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

const topic = "events"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, settings map[string]string) (*broker.Broker, *kgo.Client) {
	t.Parallel()
	b := broker.New(t, t.TempDir(), "--set", "log.cleaner.backoff.ms=100")
	b.Start()
	b.CreateTopic(t, topic, 1, settings)
	return b, b.NewClient(t, kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// write sends a batch for each value. Its first letter is the key.
func write(t *testing.T, kafka *kgo.Client, values ...string) {
	for _, value := range values {
		record := &kgo.Record{Topic: topic, Key: []byte(value[:1]), Value: []byte(value)}
		must(t, kafka.ProduceSync(t.Context(), record).FirstErr())
	}
}

func read(t *testing.T, kafka *kgo.Client, q logscan.Request, start, end int64) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	q.Topic = topic
	q.Spans = []logscan.Span{{Start: start, End: end}}
	var values []string
	err := logscan.Read(ctx, kafka, q, func(r *kgo.Record) error {
		values = append(values, string(r.Value))
		return nil
	})
	return strings.Join(values, " "), err
}

func expect(t *testing.T, kafka *kgo.Client, q logscan.Request, start, end int64, want string, wantErr error) {
	t.Helper()
	if got, err := read(t, kafka, q, start, end); got != want || !errors.Is(err, wantErr) {
		t.Errorf("offsets %d to %d: got %q, %v, want %q, %v", start, end, got, err, want, wantErr)
	}
}

func TestTransactions(t *testing.T) {
	b, kafka := start(t, nil)
	begin := func(value string) *kgo.Client {
		producer := b.NewClient(t, kgo.TransactionalID(value))
		must(t, producer.BeginTransaction())
		write(t, producer, value)
		return producer
	}
	committed := logscan.Request{Committed: true}
	must(t, begin("first").EndTransaction(t.Context(), kgo.TryCommit))
	expect(t, kafka, committed, 0, 2, "first", nil)

	// The stable offsets end with an aborted record, whose marker follows an open transaction.
	aborted, open := begin("aborted"), begin("open")
	must(t, aborted.EndTransaction(t.Context(), kgo.TryAbort))
	expect(t, kafka, committed, 0, 3, "first", nil)
	expect(t, kafka, logscan.Request{}, 0, 5, "first aborted open", nil)

	impatient := committed
	impatient.Bound = func(ctx context.Context) (context.Context, context.CancelFunc) {
		return context.WithTimeout(ctx, 4*time.Second)
	}
	_, err := read(t, kafka, impatient, 0, 5)
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "transaction is still open") {
		t.Errorf("an open transaction gives %v", err)
	}
	must(t, open.EndTransaction(t.Context(), kgo.TryCommit))
	expect(t, kafka, committed, 0, 6, "first open", nil)
}

func TestCompactionAtBothEnds(t *testing.T) {
	_, kafka := start(t,
		map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"})
	write(t, kafka, "a1", "b1", "a2", "a3")
	wait.Equal(t, time.Minute, "b1", func() string {
		write(t, kafka, "z") // it rolls the segment
		got, err := read(t, kafka, logscan.Request{}, 0, 3)
		must(t, err)
		return got
	})
	expect(t, kafka, logscan.Request{}, 2, 3, "", nil)
	expect(t, kafka, logscan.Request{}, 0, 4, "b1 a3", nil)
}

func TestRetention(t *testing.T) {
	_, kafka := start(t, nil)
	write(t, kafka, "a", "b", "c")
	admin, skipping := kadm.NewClient(kafka), logscan.Request{SkipDeleted: true}
	for i, left := range []string{"b c", "c", ""} {
		var below kadm.Offsets
		below.AddOffset(topic, 0, int64(i+1), -1)
		deleted, err := admin.DeleteRecords(t.Context(), below)
		must(t, errors.Join(err, deleted.Error()))
		expect(t, kafka, logscan.Request{}, 0, 3, "", kerr.OffsetOutOfRange)
		expect(t, kafka, skipping, 0, 3, left, nil)
	}
	expect(t, kafka, skipping, 7, 9, "", kerr.OffsetOutOfRange)
}

func TestDamageIsNamed(t *testing.T) {
	b, kafka := start(t, map[string]string{"segment.ms": "1"})
	for _, value := range []string{"a", "victim", "c"} {
		write(t, kafka, value)
		time.Sleep(10 * time.Millisecond)
	}
	b.Signal(syscall.SIGTERM)
	b.Wait()
	must(t, filepath.WalkDir(b.Data, func(path string, _ os.DirEntry, err error) error {
		if content, _ := os.ReadFile(path); filepath.Ext(path) == ".log" && bytes.Contains(content, []byte("victim")) {
			return os.WriteFile(path, bytes.ReplaceAll(content, []byte("victim"), []byte("broken")), 0o644)
		}
		return err
	}))
	b.Start()
	expect(t, kafka, logscan.Request{}, 0, 1, "a", nil)
	got, err := read(t, kafka, logscan.Request{SkipDeleted: true}, 0, 3)
	if got != "a" || !errors.Is(err, polling.ErrDamaged) || !strings.Contains(err.Error(), "events/0 at offset 1") {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestReadSurvivesARestartButNoNewTopic(t *testing.T) {
	b, kafka := start(t, nil)
	write(t, kafka, "a")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	got := ""
	q := logscan.Request{Topic: topic, Spans: []logscan.Span{{End: 3}}}
	err := logscan.Read(ctx, kafka, q, func(r *kgo.Record) error {
		got += string(r.Value)
		if r.Offset == 0 {
			write(t, kafka, "b")
			b.Kill()
			b.Start()
			return nil
		}
		_, err := kadm.NewClient(kafka).DeleteTopic(ctx, topic)
		b.CreateTopic(t, topic, 1, nil)
		write(t, b.NewClient(t), "x", "y", "z")
		return err
	})
	if got != "ab" || !strings.Contains(fmt.Sprint(err), "created again") {
		t.Errorf("got %q, %v", got, err)
	}
}
