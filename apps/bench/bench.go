// Package bench loads a Kafka cluster through an ordinary client and measures it.
package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Load describes the load on a topic.
type Load struct {
	Dial     func(...kgo.Opt) (*kgo.Client, error)
	Topic    string
	Size     int           // bytes of a value
	Duration time.Duration // after the warm-up
	WarmUp   time.Duration // not measured
	Rate     int           // records a second of all clients together; 0: as many as possible
	Clients  int
	Options  []kgo.Opt // of producers
	// Progress is called now and then with the number of records so far.
	Progress func(records int64)
}

// Result is a measurement.
type Result struct {
	Kind          string     `json:"kind"` // produce, fetch or latency
	Records       int64      `json:"records"`
	Bytes         int64      `json:"bytes"`
	Seconds       float64    `json:"seconds"`
	RecordsSecond float64    `json:"records_per_second"`
	MegabytesSec  float64    `json:"megabytes_per_second"`
	Failed        int64      `json:"failed"`
	Latency       *Quantiles `json:"latency_ms,omitempty"`
	// BatchesSecond and BatchBytes describe the produced batches, after compression. A broker's work
	// grows with these more than with the records.
	BatchesSecond float64 `json:"batches_per_second,omitempty"`
	BatchBytes    int64   `json:"bytes_per_batch,omitempty"`

	Histogram *hdrhistogram.Histogram `json:"-"`
}

// Quantiles are the quantiles of a latency in milliseconds.
type Quantiles struct {
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99_9"`
	Max  float64 `json:"max"`
	Mean float64 `json:"mean"`
}

func quantilesOf(h *hdrhistogram.Histogram) *Quantiles {
	at := func(q float64) float64 { return float64(h.ValueAtQuantile(q)) / 1000 }
	return &Quantiles{P50: at(50), P90: at(90), P99: at(99), P999: at(99.9), Max: float64(h.Max()) / 1000, Mean: h.Mean() / 1000}
}

// meter counts records from several goroutines, from the end of the warm-up on.
type meter struct {
	from     time.Time // records that are done earlier do not count
	records  atomic.Int64
	bytes    atomic.Int64
	failed   atomic.Int64
	problem  atomic.Pointer[error]
	progress func(int64)

	batches, batchBytes atomic.Int64

	mu   sync.Mutex
	hist *hdrhistogram.Histogram // microseconds
}

func (l *Load) meter() *meter {
	return &meter{from: time.Now().Add(l.WarmUp), progress: l.Progress, hist: hdrhistogram.New(1, 600_000_000, 3)}
}

func (m *meter) record(bytes int, took time.Duration, now time.Time) {
	if now.Before(m.from) {
		return
	}
	m.bytes.Add(int64(bytes))
	if n := m.records.Add(1); n%1024 == 0 && m.progress != nil {
		m.progress(n)
	}
	if took >= 0 {
		m.mu.Lock()
		_ = m.hist.RecordValue(max(1, took.Microseconds()))
		m.mu.Unlock()
	}
}

// OnProduceBatchWritten implements [kgo.HookProduceBatchWritten].
func (m *meter) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.ProduceBatchMetrics) {
	if !time.Now().Before(m.from) {
		m.batches.Add(1)
		m.batchBytes.Add(int64(batch.CompressedBytes))
	}
}

func (m *meter) fail(err error) {
	m.failed.Add(1)
	m.problem.CompareAndSwap(nil, &err)
}

func (m *meter) result(kind string, until time.Time) (Result, error) {
	r := Result{Kind: kind, Records: m.records.Load(), Bytes: m.bytes.Load(), Failed: m.failed.Load(), Seconds: max(until.Sub(m.from), 1).Seconds()}
	r.RecordsSecond = float64(r.Records) / r.Seconds
	r.MegabytesSec = float64(r.Bytes) / r.Seconds / 1e6
	if batches := m.batches.Load(); batches > 0 {
		r.BatchesSecond = float64(batches) / r.Seconds
		r.BatchBytes = m.batchBytes.Load() / batches
	}
	if m.hist.TotalCount() > 0 {
		r.Latency = quantilesOf(m.hist)
		r.Histogram = m.hist
	}
	if p := m.problem.Load(); p != nil {
		return r, fmt.Errorf("%d records failed, the first with: %w", r.Failed, *p)
	}
	return r, nil
}

// Produce writes records for the load's duration and measures the time until each is acknowledged.
func (l Load) Produce(ctx context.Context) (Result, error) {
	m := l.meter()
	until := m.from.Add(l.Duration)
	if err := l.runProducers(ctx, m, until); err != nil {
		return Result{}, err
	}
	return m.result("produce", time.Now())
}

// runProducers runs the load's clients in parallel, until the time is up and they have flushed.
func (l Load) runProducers(ctx context.Context, m *meter, until time.Time) error {
	errs := make([]error, max(1, l.Clients))
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() {
			client, err := l.Dial(append([]kgo.Opt{kgo.WithHooks(m)}, l.Options...)...)
			if err != nil {
				errs[i] = err
				return
			}
			defer client.Close()
			l.produceUntil(ctx, client, m, until)
			errs[i] = client.Flush(ctx)
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// produceUntil writes records until the time is up, at the client's share of the rate.
func (l Load) produceUntil(ctx context.Context, client *kgo.Client, m *meter, until time.Time) {
	body := make([]byte, max(8, l.Size))
	random := rand.NewChaCha8([32]byte{1})
	_, _ = random.Read(body)
	pace := pacer{every: l.interval(), next: time.Now()}
	for ctx.Err() == nil && m.failed.Load() == 0 {
		began := pace.wait()
		if began.After(until) {
			return
		}
		value := append([]byte(nil), body...)
		binary.BigEndian.PutUint64(value, uint64(began.UnixNano()))
		client.Produce(ctx, &kgo.Record{Topic: l.Topic, Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				m.fail(err)
				return
			}
			now := time.Now()
			m.record(len(value), now.Sub(began), now)
		})
	}
}

func (l Load) interval() time.Duration {
	if l.Rate <= 0 {
		return 0
	}
	return time.Second * time.Duration(max(1, l.Clients)) / time.Duration(l.Rate)
}

// pacer lets one record through at each interval. After a stall it lets the late records through at
// once and returns when each was due, so that a stall counts against every record that it has
// delayed.
type pacer struct {
	every time.Duration
	next  time.Time
}

func (p *pacer) wait() (due time.Time) {
	if p.every == 0 {
		return time.Now()
	}
	due = p.next
	p.next = due.Add(p.every)
	if d := time.Until(due); d > 0 {
		time.Sleep(d)
	}
	return due
}

// Fetch reads the topic from its start until the duration is over or no record has arrived for two
// seconds.
func (l Load) Fetch(ctx context.Context) (Result, error) {
	m := l.meter()
	deadline, stop := context.WithDeadline(ctx, m.from.Add(l.Duration))
	defer stop()
	client, err := l.Dial(kgo.ConsumeTopics(l.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxBytes(50<<20), kgo.MaxConcurrentFetches(2))
	if err != nil {
		return Result{}, err
	}
	defer client.Close()
	last := time.Now()
	for deadline.Err() == nil && time.Since(last) < 2*time.Second {
		poll, cancel := context.WithTimeout(deadline, time.Second)
		fetches := client.PollFetches(poll)
		cancel()
		fetches.EachRecord(func(r *kgo.Record) {
			last = time.Now()
			m.record(len(r.Key)+len(r.Value), -1, last)
		})
	}
	return m.result("fetch", last)
}

// Latency writes at the load's rate and reads at the same time. It measures the time from when a
// record was due to be written until it was read.
func (l Load) Latency(ctx context.Context) (Result, error) {
	reader, err := l.Dial(kgo.ConsumeTopics(l.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), kgo.FetchMaxWait(time.Second))
	if err != nil {
		return Result{}, err
	}
	defer reader.Close()
	m := l.meter()
	until := m.from.Add(l.Duration)
	reading, stop := context.WithDeadline(ctx, until.Add(2*time.Second))
	defer stop()
	written := l.meter() // only its failures count
	written.progress = nil
	var all sync.WaitGroup
	all.Go(func() { l.consumeUntil(reading, reader, m) })
	err = l.runProducers(ctx, written, until)
	all.Wait()
	if p := written.problem.Load(); p != nil && err == nil {
		err = *p
	}
	if err != nil {
		return Result{}, err
	}
	return m.result("latency", until)
}

func (l Load) consumeUntil(ctx context.Context, client *kgo.Client, m *meter) {
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if len(r.Value) < 8 {
				return
			}
			now := time.Now()
			due := time.Unix(0, int64(binary.BigEndian.Uint64(r.Value)))
			m.record(len(r.Value), max(0, now.Sub(due)), now)
		})
	}
}
