package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.opentelemetry.io/otel/trace"

	"github.com/troupe-broker/troupe/sdk"
)

// TestDeadLetters lets a handler and a codec fail and panic. Each of these records must be in the
// dead letters with its reason, and all others must be handled.
func TestDeadLetters(t *testing.T) {
	t.Parallel()
	client := connect(t)
	panics := sdk.String()
	panics.Decode = func(b []byte) (string, error) {
		if string(b) == "codec" {
			panic("planted in the codec")
		}
		return string(b), nil
	}
	values := []string{"good", "codec", "panic", "error", "fine"}
	reasons := []string{"panic: planted in the codec", "panic: planted in the handler", "planted error"}
	handle := func(value string) error {
		switch value {
		case "panic":
			panic("planted in the handler")
		case "error":
			return errors.New("planted error")
		}
		return nil
	}
	for name, consume := range map[string]func(context.Context, *sdk.Group[string], func(string) error) error{
		"Consume": func(ctx context.Context, g *sdk.Group[string], handle func(string) error) error {
			return g.Consume(ctx, func(_ context.Context, r sdk.Record[string]) error { return handle(r.Value) })
		},
		"ConsumeBatch": func(ctx context.Context, g *sdk.Group[string], handle func(string) error) error {
			return g.ConsumeBatch(ctx, func(_ context.Context, batch []sdk.Record[string]) error {
				for _, r := range batch {
					if err := handle(r.Value); err != nil {
						return err
					}
				}
				return nil
			})
		},
		"Transact": func(ctx context.Context, g *sdk.Group[string], handle func(string) error) error {
			return g.Transact(ctx, func(_ context.Context, r sdk.Record[string]) error { return handle(r.Value) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			topic := sdk.NewTopic(client, newName(t), panics)
			var batch []sdk.Record[string]
			for _, v := range values {
				batch = append(batch, sdk.Record[string]{Key: "key", Value: v})
			}
			if err := topic.ProduceBatch(t.Context(), batch); err != nil {
				t.Fatal(err)
			}
			group := topic.Group(topic.Name())
			group.Retries = 2
			group.Backoff = time.Millisecond
			ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
			defer stop()
			var mu sync.Mutex
			var handled []string
			err := consume(ctx, group, func(value string) error {
				err := handle(value)
				mu.Lock()
				defer mu.Unlock()
				if err == nil && !slices.Contains(handled, value) {
					handled = append(handled, value)
				}
				if value == "fine" {
					time.AfterFunc(50*time.Millisecond, stop) // until the transaction is committed
				}
				return err
			})
			if err != nil || !slices.Equal(handled, []string{"good", "fine"}) {
				t.Errorf("handled %q, %v", handled, err)
			}
			letters := readAll(t, sdk.NewTopic(client, group.DeadLetters, sdk.String()), 3)
			for i, l := range letters {
				if l.Value != values[i+1] || len(l.Headers) != 5 || string(l.Headers[0].Value) != reasons[i] || string(l.Headers[4].Value) != fmt.Sprint(batch[i+1].Offset) {
					t.Errorf("dead letter %d is %+v", i, l)
				}
			}
		})
	}
}

// TestStuckHandler checks that a handler that never returns is named, that its record is not
// committed, and that a handler that respects its context is retried.
func TestStuckHandler(t *testing.T) {
	t.Parallel()
	client := connect(t)
	topic := sdk.NewTopic(client, newName(t), sdk.String())
	if err := topic.Produce(t.Context(), "anna", "stuck"); err != nil {
		t.Fatal(err)
	}
	group := topic.Group(topic.Name())
	group.Timeout = time.Second
	release := make(chan struct{})
	defer close(release)
	err := group.Consume(t.Context(), func(ctx context.Context, _ sdk.Record[string]) error {
		<-release
		return nil
	})
	for _, want := range []string{"TestStuckHandler.func", "failures_test.go", "has not returned", topic.Name() + "/", `key "anna"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q in it", err, want)
		}
	}
	if again := readAs(t, topic, topic.Name()); again != "stuck" {
		t.Errorf("the next member reads %q, want the record again", again)
	}
}

// readAs returns the next value that a group reads.
func readAs(t *testing.T, topic *sdk.Topic[string], group string) (value string) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
	defer stop()
	if err := topic.Group(group).Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		value = r.Value
		stop()
		return nil
	}); err != nil {
		t.Error(err)
	}
	return value
}

// TestDrain checks that Consume waits for a running handler, and commits its record.
func TestDrain(t *testing.T) {
	t.Parallel()
	client := connect(t)
	topic := sdk.NewTopic(client, newName(t), sdk.String())
	if err := topic.ProduceBatch(t.Context(), []sdk.Record[string]{{Key: "a", Value: "1"}, {Key: "a", Value: "2"}}); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	finished := false
	err := topic.Group(topic.Name()).Consume(ctx, func(ctx context.Context, r sdk.Record[string]) error {
		stop()
		time.Sleep(1500 * time.Millisecond) // longer than a handler may run after its context has ended
		finished = ctx.Err() == nil && r.Value == "1"
		return nil
	})
	if err != nil || !finished {
		t.Errorf("the handler has finished: %v, %v", finished, err)
	}
	began := time.Now()
	if next := readAs(t, topic, topic.Name()); next != "2" {
		t.Errorf("the next record is %q, want 2", next)
	}
	// The committed partition is assigned a moment after the others. It must not wait for a fetch that
	// began without it, by default for 5 seconds.
	if took := time.Since(began); took > 4*time.Second {
		t.Errorf("the next member has waited %v for its first record", took)
	}
}

func TestTrace(t *testing.T) {
	client := connect(t)
	topic := sdk.NewTopic(client, newName(t), sdk.String())
	span := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}, TraceFlags: trace.FlagsSampled})
	if err := topic.Produce(trace.ContextWithSpanContext(t.Context(), span), "", "x"); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
	defer stop()
	var got trace.SpanContext
	err := topic.Group(topic.Name()).Consume(ctx, func(ctx context.Context, _ sdk.Record[string]) error {
		got = trace.SpanContextFromContext(ctx)
		stop()
		return nil
	})
	if err != nil || got.TraceID() != span.TraceID() || got.SpanID() != span.SpanID() || !got.IsSampled() || !got.IsRemote() {
		t.Errorf("the handler has the span %+v, %v", got, err)
	}
}

func TestMetrics(t *testing.T) {
	client := connect(t)
	topic := sdk.NewTopic(client, newName(t), sdk.String())
	if err := topic.ProduceBatch(t.Context(), []sdk.Record[string]{{Key: "a", Value: "1"}, {Key: "a", Value: "2"}}); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
	defer stop()
	var lag string
	err := topic.Group(topic.Name()).Consume(ctx, func(_ context.Context, r sdk.Record[string]) error {
		if r.Value == "2" {
			lag = metricsOf(t, client)
			stop()
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	page := metricsOf(t, client)
	labels := fmt.Sprintf("{topic=%[1]q,group=%[1]q}", topic.Name())
	for _, want := range []string{
		fmt.Sprintf("troupe_sdk_produced_records_total{topic=%q} 2\n", topic.Name()),
		"troupe_sdk_handled_records_total" + labels + " 2\n",
		"troupe_sdk_dead_letters_total" + labels + " 0\n",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("there is no %q in\n%s", want, page)
		}
	}
	if !strings.Contains(lag, fmt.Sprintf("troupe_sdk_lag_records{topic=%[1]q,group=%[1]q,partition=", topic.Name())) {
		t.Errorf("there is no lag in\n%s", lag)
	}
}

func metricsOf(t *testing.T, client *sdk.Client) string {
	t.Helper()
	page := httptest.NewRecorder()
	client.Metrics().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	body, err := io.ReadAll(page.Result().Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// TestErrors checks that errors name the remedy.
func TestErrors(t *testing.T) {
	client := connect(t)
	topic := sdk.NewTopic(client, newName(t), sdk.Bytes())
	if err := topic.Produce(t.Context(), "", make([]byte, 2<<20)); err == nil || !strings.Contains(err.Error(), "max.message.bytes") {
		t.Errorf("a large record: the error is %v", err)
	}
	compacted := newTable(t, client, sdk.String(), nil)
	if err := compacted.Produce(t.Context(), "", "no key"); err == nil || !strings.Contains(err.Error(), "needs a key") {
		t.Errorf("a record without a key: the error is %v", err)
	}
	err := sdk.NewTopic(client, "a topic", sdk.Bytes()).Group("group").Consume(t.Context(), func(context.Context, sdk.Record[[]byte]) error { return nil })
	if err == nil || !strings.Contains(err.Error(), "a topic: a topic's name has letters") {
		t.Errorf("a name that is not valid: the error is %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := compacted.Produce(ended, "a", "b"); err == nil || !strings.Contains(err.Error(), "the record was not written") {
		t.Errorf("a context that has ended: the error is %v", err)
	}
}

// warnings passes the values of franz-go's warnings on.
type warnings chan string

func (warnings) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (w warnings) Log(_ kgo.LogLevel, message string, keyValues ...any) {
	select {
	case w <- message + fmt.Sprint(keyValues...):
	default:
	}
}

// TestMissingTopic checks that a group whose topic does not exist is in the log, with the remedy.
func TestMissingTopic(t *testing.T) {
	t.Parallel()
	broker, address, err := startBroker(t.TempDir(), "--set", "auto.create.topics.enable=false")
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		broker.Process.Kill()
		broker.Wait()
	}()
	log := make(warnings, 100)
	client, err := sdk.Connect(t.Context(), address, kgo.WithLogger(log))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, stop := context.WithTimeout(t.Context(), 20*time.Second)
	defer stop()
	ended := make(chan error, 1)
	go func() {
		ended <- sdk.NewTopic(client, "missing", sdk.String()).Group("group").Consume(ctx, func(context.Context, sdk.Record[string]) error { return nil })
	}()
	for {
		select {
		case line := <-log:
			if strings.Contains(line, "waits for its topic") && strings.Contains(line, "create the topic") {
				stop()
				if err := <-ended; err != nil {
					t.Error(err)
				}
				return
			}
		case err := <-ended:
			t.Fatalf("the group ended without a warning: %v", err)
		}
	}
}
