//go:build integration

package kinds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/nats-io/nats.go/jetstream"
)

func init() {
	register(kind{name: "bucket", title: "NATS bucket", build: newNATSBucket("prices", 16, 1),
		topics:  []string{"KV_prices"},
		promise: "Each key has its last value, and a deleted key stays deleted."},
		kind{name: "busykey", title: "NATS bucket with one busy key", build: newNATSBucket("lease", 1, 2),
			topics:  []string{"KV_lease"},
			promise: "The key has its last value, although each write removes the one before."})
}

// natsBucket writes its keys in turn.
type natsBucket struct {
	natsClient
	ledger *ledger
	name   string
	// writes is the number in a step.
	keys, writes int
	bucket       jetstream.KeyValue
	written      int
	// lost is the first wrong value that a step has read.
	lost error
}

func newNATSBucket(name string, keys, writes int) func(*site) workload {
	return func(s *site) workload {
		return &natsBucket{natsClient: natsClient{site: s, streams: []string{"KV_" + name}}, ledger: s.newLedger(),
			name: name, keys: keys, writes: writes}
	}
}

func (b *natsBucket) create(ctx context.Context) error {
	return b.administer(ctx, func(ctx context.Context, _ string) error {
		_, err := b.js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: b.name, Replicas: natsReplicas})
		return err
	})
}

func (b *natsBucket) start(ctx context.Context) error {
	err := b.natsClient.start(ctx)
	if err == nil {
		b.bucket, err = b.js.KeyValue(context.WithoutCancel(ctx), b.name)
	}
	return err
}

func (b *natsBucket) keyOf(id int) string { return strconv.Itoa(id % b.keys) }

// valueOf returns what a write leaves in its key; nothing for a delete.
func (b *natsBucket) valueOf(id int) string {
	if b.keys > 1 && id%5 == 4 {
		return ""
	}
	return strconv.Itoa(id)
}

func (b *natsBucket) step(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, natsPatience)
	defer cancel()
	// The write would hide a loss, so its key is read first.
	wrong, err := b.checkKey(ctx, b.ledger.first+b.written%b.keys)
	b.lost = cmp.Or(b.lost, wrong)
	for i := 0; i < b.writes && err == nil; i++ {
		b.written++
		err = b.ledger.record(func(id int) error {
			if b.valueOf(id) == "" {
				return b.bucket.Delete(ctx, b.keyOf(id))
			}
			_, err := b.bucket.PutString(ctx, b.keyOf(id), b.valueOf(id))
			return err
		})
	}
	return err
}

// checkKey compares the key of a first write. It can have the value of its last owed write, of a
// later one, or of one without a response.
func (b *natsBucket) checkKey(ctx context.Context, first int) (wrong, err error) {
	latest, unanswered := []string{""}, []string{}
	for id := first; b.ledger.has(id); id += b.keys {
		if b.ledger.isOwed(id) {
			latest, unanswered = nil, slices.DeleteFunc(unanswered, func(value string) bool { return value == "" })
		}
		latest = append(latest, b.valueOf(id))
		if b.ledger.entry(id).acknowledged.IsZero() {
			unanswered = append(unanswered, b.valueOf(id))
		}
	}
	value := ""
	if entry, err := b.bucket.Get(ctx, b.keyOf(first)); err == nil {
		value = string(entry.Value())
	} else if !errors.Is(err, jetstream.ErrKeyNotFound) {
		return nil, err
	}
	if !slices.Contains(latest, value) && !slices.Contains(unanswered, value) {
		return fmt.Errorf("key %s has %q, so %q is missing", b.keyOf(first), value, latest[0]), nil
	}
	return nil, nil
}

func (b *natsBucket) check(ctx context.Context) error {
	if b.lost != nil {
		return final{b.lost}
	}
	for key := range b.keys {
		if err := errors.Join(b.checkKey(ctx, b.ledger.first+key)); err != nil {
			return err
		}
	}
	return nil
}
