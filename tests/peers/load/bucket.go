package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// bucket fills a key-value bucket with --count keys, and --history values for each. Then it uses
// random keys, each time for a quarter of --duration: puts, gets and both in turns, one at a time,
// and then gets of many clients. At the end it reads the broker's memory.
func bucket(ctx context.Context, o *options) (*report, error) {
	if !strings.HasPrefix(o.bootstrap, "nats://") {
		return nil, errors.New("bucket: only NATS has buckets")
	}
	if o.count == 0 {
		o.count = 1_000_000
	}
	conn, err := connectNATS(o)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	var failed error
	js, err := jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(defaultPending),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, _ *nats.Msg, err error) { failed = err }))
	if err != nil {
		return nil, err
	}
	kv, err := js.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: o.topic, Replicas: o.rf, History: uint8(o.history)})
	if err != nil {
		return nil, err
	}
	values := newValues(o.size)
	began := time.Now()
	puts := o.count * int64(o.history)
	for i := range puts {
		_, err := js.PublishAsync(fmt.Sprintf("$KV.%s.key%d", o.topic, i%o.count), values.any(), jetstream.WithStallWait(20*time.Second))
		if err != nil {
			return nil, err
		}
	}
	select {
	case <-js.PublishAsyncComplete():
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if failed != nil {
		return nil, failed
	}
	r := &report{}
	r.add("command", "bucket")
	r.add("fill_msg_s", float64(puts)/time.Since(began).Seconds())
	if err := useBucket(ctx, o, kv, r); err != nil {
		return nil, err
	}
	r.add("rss_mb", float64(resident(o.pids))/1e6)
	if o.keep {
		return r, nil
	}
	return r, js.DeleteKeyValue(ctx, o.topic)
}

// concurrentGets is the number of gets that are under way in the last phase.
const concurrentGets = 16

func useBucket(ctx context.Context, o *options, kv jetstream.KeyValue, r *report) error {
	values, phase := newValues(o.size), o.duration/4
	key := func() string { return fmt.Sprint("key", rand.Int64N(o.count)) }
	put := func() error {
		_, err := kv.Put(ctx, key(), values.any())
		return err
	}
	get := func() error {
		_, err := kv.Get(ctx, key())
		return err
	}
	for _, one := range []struct {
		name  string
		turns []func() error
	}{{"put", []func() error{put}}, {"get", []func() error{get}}, {"both", []func() error{put, get}}} {
		times := newLatency()
		for i, end := 0, time.Now().Add(phase); time.Now().Before(end); i++ {
			sent := time.Now()
			if err := one.turns[i%len(one.turns)](); err != nil {
				return fmt.Errorf("%s: %w", one.name, err)
			}
			times.record(time.Since(sent))
		}
		times.report(r, one.name)
	}
	var clients sync.WaitGroup
	var gets atomic.Int64
	failed, end := make([]error, concurrentGets), time.Now().Add(phase)
	for i := range failed {
		clients.Go(func() {
			for failed[i] == nil && time.Now().Before(end) {
				failed[i] = get()
				gets.Add(1)
			}
		})
	}
	clients.Wait()
	r.add("concurrent_gets_s", float64(gets.Load())/phase.Seconds())
	return errors.Join(failed...)
}
