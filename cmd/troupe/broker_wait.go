package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

const (
	// reportAfter is how long a command waits before it reports that.
	reportAfter = 3 * time.Second
	// deliveryTimeout is the longest wait by default: delivery.timeout.ms of Kafka's producer.
	deliveryTimeout = 2 * time.Minute
)

// brokerWait watches a command that waits for brokers. It reports the wait, and ends it with the
// cause as the error. It is the client's logger and hook, because the client repeats requests
// without notifying its caller.
type brokerWait struct {
	out      io.Writer
	limit    time.Duration // 0: no limit
	consumer bool          // the client is a consumer: it waits only while brokers do not answer
	// advertised explains a wait for an advertised address.
	advertised fault.Advertised

	mu     sync.Mutex
	target string // the addresses of the brokers
	// since is when the wait began, or when something last arrived. It is zero if there is no wait.
	since    time.Time
	cause    string // the client's last error since then
	reported string // the last cause that was reported
}

// begin starts a wait, unless there is one.
func (w *brokerWait) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.since.IsZero() {
		w.since = time.Now()
	}
}

// arrived ends the wait. If more is expected, the next one starts.
func (w *brokerWait) arrived(more bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cause = ""
	w.reported = ""
	w.since = time.Time{}
	if more {
		w.since = time.Now()
	}
}

// failed records why the client has to wait.
func (w *brokerWait) failed(cause string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cause = cause
}

// watch returns an error once a wait has lasted for the limit, and nil once ctx ends.
func (w *brokerWait) watch(ctx context.Context) error {
	for delay.For(ctx, 100*time.Millisecond) {
		if err := w.check(time.Now()); err != nil {
			return err
		}
	}
	return nil
}

func (w *brokerWait) check(now time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.since.IsZero() {
		return nil
	}
	cause := w.advertised.Explain(errors.New(cmp.Or(w.cause, "no answer"))).Error()
	waited := now.Sub(w.since)
	if w.limit > 0 && waited >= w.limit {
		return fmt.Errorf("gave up after %v of waiting for %s: %s", w.limit, w.target, cause)
	}
	if waited >= reportAfter && w.reported != cause {
		w.reported = cause
		printEscaped(w.out, "troupe: waiting for %s: %s\n", w.target, cause)
	}
	return nil
}

// options have the client report to w.
func (w *brokerWait) options() []kgo.Opt {
	return []kgo.Opt{kgo.WithLogger(w), kgo.WithHooks(w, &w.advertised)}
}

// OnNewClient implements kgo.HookNewClient.
func (w *brokerWait) OnNewClient(client *kgo.Client) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.target = seedsOf(client)
}

// Level returns info. After a third of reportAfter it returns debug, because only debug messages
// have the retriable errors of brokers.
func (w *brokerWait) Level() kgo.LogLevel {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.since.IsZero() && time.Since(w.since) > reportAfter/3 {
		return kgo.LogLevelDebug
	}
	return kgo.LogLevelInfo
}

// retrying finds the error in the client's message about a batch that it sends again.
var retrying = regexp.MustCompile(`retrying@[^(]*\((.*?)\)\}`)

// Log records the errors in the client's messages.
func (w *brokerWait) Log(_ kgo.LogLevel, _ string, pairs ...any) {
	for i := 0; i+1 < len(pairs); i += 2 {
		switch v := pairs[i+1].(type) {
		case error:
			if pairs[i] == "err" && !errors.Is(v, context.Canceled) && !errors.Is(v, io.EOF) {
				w.failed(v.Error())
			}
		case string:
			if m := retrying.FindStringSubmatch(v); m != nil {
				w.failed(m[1])
			}
		}
	}
}

// OnBrokerConnect records why the client cannot connect to a broker.
func (w *brokerWait) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	w.failed(err.Error())
	if w.consumer {
		w.begin()
	}
}

// The keys of the APIs Fetch and ShareFetch.
const fetchKey, shareFetchKey = 1, 78

// OnBrokerRead ends a consumer's wait when a broker answers a fetch, with or without records.
func (w *brokerWait) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if w.consumer && (key == fetchKey || key == shareFetchKey) && err == nil {
		w.arrived(false)
	}
}

// during calls do with a context that ends when the wait has lasted for the limit, and then returns
// the cause. It does not wait for do to finish if do still reads from a terminal or a pipe.
func (w *brokerWait) during(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done, gaveUp := make(chan error, 1), make(chan error, 1)
	go func() { done <- do(ctx) }()
	go func() {
		if err := w.watch(ctx); err != nil {
			gaveUp <- err
			cancel()
		}
	}()
	select {
	case err := <-done:
		return err
	case err := <-gaveUp:
		select {
		case <-done: // written records are flushed, and the consumer group is left
		case <-time.After(endTimeout):
		}
		return err
	}
}

// endTimeout is how long a command that gives up may take to end in order.
const endTimeout = 2 * time.Second
