//go:build integration

package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/wait"
)

func streamKinds() []kind {
	return []kind{
		limitsKind(jetstream.StreamConfig{Name: "BY_COUNT", MaxMsgs: window}),
		limitsKind(jetstream.StreamConfig{Name: "BY_BYTES", MaxBytes: window*1024 + 1000}),
		bucketKind("latest", 1),
		bucketKind("history", 2),
		queueKind("JOBS", jetstream.WorkQueuePolicy),
		queueKind("INTEREST", jetstream.InterestPolicy),
		objectsKind(),
	}
}

func (c *bothPorts) createStream(config jetstream.StreamConfig) (jetstream.Stream, func(context.Context, int) error) {
	config.Subjects = []string{config.Name}
	s, err := c.js.CreateStream(c.t.Context(), config)
	must(c.t, err)
	return s, func(ctx context.Context, n int) error {
		_, err := c.js.Publish(ctx, config.Name, payload(n))
		return err
	}
}

// awaitStream returns a restored stream once it serves.
func (c *bothPorts) awaitStream(name string) (s jetstream.Stream) {
	wait.NoError(c.t, patience, func() (err error) {
		s, err = c.js.Stream(c.t.Context(), name)
		return err
	})
	return s
}

// messageSteps returns the steps of a stream's messages.
func (c *bothPorts) messageSteps(s jetstream.Stream) (steps []int) {
	state := s.CachedInfo().State
	for sequence := state.FirstSeq; sequence <= state.LastSeq; sequence++ {
		if m, err := s.GetMsg(c.t.Context(), sequence); !errors.Is(err, jetstream.ErrMsgNotFound) {
			must(c.t, err)
			steps = append(steps, stepOf(m.Data))
		}
	}
	return steps
}

func limitsKind(config jetstream.StreamConfig) kind {
	return kind{config.Name, func(c *bothPorts) func(context.Context, int) error {
		_, publish := c.createStream(config)
		return publish
	}, func(c *bothPorts, _ int) int {
		first, last := c.expectSpan(c.messageSteps(c.awaitStream(config.Name)))
		if last-first+1 != window {
			c.t.Errorf("there are the steps %d to %d", first, last)
		}
		return last
	}}
}

// bucketKind purges a key, which is a roll-up, where a compacted topic has a tombstone.
func bucketKind(name string, history int) kind {
	return kind{"KV_" + name, func(c *bothPorts) func(context.Context, int) error {
		bucket, err := c.js.CreateKeyValue(c.t.Context(), jetstream.KeyValueConfig{Bucket: name, History: uint8(history)})
		must(c.t, err)
		return func(ctx context.Context, n int) error {
			key, value := change(n)
			if value == 0 {
				return bucket.Purge(ctx, key)
			}
			_, err := bucket.Put(ctx, key, payload(value))
			return err
		}
	}, func(c *bothPorts, _ int) int {
		steps := int(c.awaitStream("KV_" + name).CachedInfo().State.LastSeq)
		bucket, err := c.js.KeyValue(c.t.Context(), name)
		must(c.t, err)
		want, got := map[string][]int{}, map[string][]int{}
		for n := 1; n <= steps; n++ {
			key, value := change(n)
			if value == 0 {
				want[key] = nil
			}
			want[key] = append(want[key][max(len(want[key])-history+1, 0):], value)
		}
		for key := range want {
			entries, err := bucket.History(c.t.Context(), key)
			must(c.t, err)
			for _, e := range entries {
				got[key] = append(got[key], stepOf(e.Value()))
			}
		}
		if !maps.EqualFunc(got, want, slices.Equal) {
			c.t.Errorf("the bucket has %v, and had %v", got, want)
		}
		return steps
	}}
}

// queueKind acknowledges each job a window later.
func queueKind(name string, retention jetstream.RetentionPolicy) kind {
	return kind{name, func(c *bothPorts) func(context.Context, int) error {
		s, publish := c.createStream(jetstream.StreamConfig{Name: name, Retention: retention})
		worker, err := s.CreateConsumer(c.t.Context(), jetstream.ConsumerConfig{Durable: "worker", AckWait: time.Hour})
		must(c.t, err)
		return func(ctx context.Context, n int) error {
			if err := publish(ctx, n); err != nil || n <= window {
				return err
			}
			job, err := worker.Next()
			if err != nil {
				return err
			}
			return job.DoubleAck(ctx)
		}
	}, func(c *bothPorts, least int) int {
		s := c.awaitStream(name)
		first, last := c.expectSpan(c.messageSteps(s))
		worker, err := s.Consumer(c.t.Context(), "worker")
		must(c.t, err)
		w := worker.CachedInfo()
		if first <= least-window || first > last-window+1 || int(w.NumPending)+w.NumAckPending != last-first+1 {
			c.t.Errorf("there are the jobs %d to %d, and the worker has %+v", first, last, w)
		}
		return last
	}}
}

// objectsKind replaces each of three objects in turn, which purges the chunks of the old one.
func objectsKind() kind {
	const objects, chunks = 3, 3
	return kind{"OBJ_files", func(c *bothPorts) func(context.Context, int) error {
		store, err := c.js.CreateObjectStore(c.t.Context(), jetstream.ObjectStoreConfig{Bucket: "files"})
		must(c.t, err)
		return func(ctx context.Context, n int) error {
			meta := jetstream.ObjectMeta{Name: fmt.Sprint(n % objects), Opts: &jetstream.ObjectMetaOptions{ChunkSize: 1024/chunks + 1}}
			_, err := store.Put(context.WithoutCancel(ctx), meta, bytes.NewReader(payload(n)))
			return err
		}
	}, func(c *bothPorts, _ int) int {
		c.awaitStream("OBJ_files")
		store, err := c.js.ObjectStore(c.t.Context(), "files")
		must(c.t, err)
		var steps []int
		for i := range objects {
			data, err := store.GetBytes(c.t.Context(), fmt.Sprint(i)) // it checks the digest
			must(c.t, err)
			steps = append(steps, stepOf(data))
		}
		_, last := c.expectSpan(slices.Sorted(slices.Values(steps)))
		return last
	}}
}
