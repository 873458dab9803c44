//go:build integration

package backups

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/objstore"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// noAutoCreation keeps a producer's client from bringing a deleted topic back.
var noAutoCreation = embed.Set("auto.create.topics.enable", "false")

// agesByTimestamps keeps restored records from counting their age from the restore.
var agesByTimestamps = embed.Set("safeguards.enable", "false")

type harness struct {
	*embed.Cluster
	t      *testing.T
	client *kgo.Client
	store  *objstore.Memory
}

func start(t *testing.T, with ...embed.Option) *harness {
	t.Parallel()
	return startAnother(t, with...)
}

// startAnother starts a further cluster of a test. Few partitions make its coordinators cheap.
func startAnother(t *testing.T, with ...embed.Option) *harness {
	with = append(with, embed.Set("offsets.topic.num.partitions", "3"), embed.Set("transaction.state.log.num.partitions", "3"))
	c := embed.Start(t, with...)
	c.Patience = time.Minute
	return &harness{c, t, c.NewClient(), &objstore.Memory{}}
}

func (h *harness) check(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// create makes a backup and verifies it.
func (h *harness) create(o CreateOptions) (Created, *backup.Catalog) {
	h.t.Helper()
	made, err := Create(h.t.Context(), h.client, h.store, o)
	h.check(err)
	if damage := h.verify(made.ID); len(damage) > 0 {
		h.t.Fatal(damage)
	}
	c, err := Find(h.store, made.ID)
	h.check(err)
	return made, c
}

func (h *harness) verify(id string) []Damage {
	h.t.Helper()
	c, err := Find(h.store, id)
	h.check(err)
	v, err := Verify(h.t.Context(), h.store, c, func(int64, int64) {})
	h.check(err)
	return v.Damage
}

// write writes each value in a batch of its own, with a key if it is "key=value".
func (h *harness) write(topic string, values ...string) {
	h.t.Helper()
	for _, v := range values {
		r := kgo.StringRecord(v)
		r.Topic = topic
		if at := slices.Index(r.Value, '='); at >= 0 {
			r.Key = r.Value[:at]
		}
		h.check(h.client.ProduceSync(h.t.Context(), r).FirstErr())
	}
}

// committed reads a topic of a backup as a read_committed consumer does, with each object's own
// index of aborted transactions. It fails if a transaction has no end, or the index contradicts it.
func (h *harness) committed(c *backup.Catalog, topic string) (values []string) {
	h.t.Helper()
	for _, p := range c.Topic(topic).Partitions {
		hidden := map[int64][]bool{} // for the batches of each open transaction
		h.check(remote.Walk(h.store, &p.Tier, func(e remote.Entry) error {
			object, index, err := remote.ReadObject(h.store, e, nil)
			h.check(err)
			for rest := object[:e.Bytes]; len(rest) > 0; {
				b, err := record.Check(rest)
				h.check(err)
				rest = rest[len(b):]
				if b.Attributes().Has(record.Control) {
					if slices.Contains(hidden[b.ProducerID()], !isAbort(b)) {
						return fmt.Errorf("the index contradicts the marker at offset %d", b.BaseOffset())
					}
					delete(hidden, b.ProducerID())
					continue
				}
				aborted := slices.ContainsFunc(index.AbortedTxns(b.BaseOffset(), b.NextOffset()), func(a logview.AbortedTxn) bool {
					return a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset()
				})
				if b.Attributes().Has(record.Transactional) {
					hidden[b.ProducerID()] = append(hidden[b.ProducerID()], aborted)
				}
				for r, err := range record.All(b, 1<<30) {
					h.check(err)
					if !aborted && b.BaseOffset()+int64(r.OffsetDelta) >= p.Tier.Start {
						values = append(values, string(r.Value))
					}
				}
			}
			return nil
		}))
		if len(hidden) > 0 {
			h.t.Fatalf("%s has open transactions: %v", topic, hidden)
		}
	}
	return values
}

func (h *harness) expect(c *backup.Catalog, topic string, want ...string) {
	h.t.Helper()
	if got := h.committed(c, topic); !slices.Equal(got, want) {
		h.t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}
