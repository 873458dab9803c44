package mirror

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/aside"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// A tier is rewound to the end of an object, and the log with it. Its part of the tail may be on no
// disk, so the conductor's node sets that aside first. The replicas set aside the rest.

// planTiers adds the tiers that remain to an adoption, or a conflict. It changes nothing.
func (d *adopter) planTiers(a *adoption, t *image.Topic) (err error) {
	const reason = "its tier in the object store has to be rewound, "
	for i := range a.partitions {
		p, tier := &a.partitions[i], t.Partitions[i].Tier
		switch {
		case !tier.HasRecords() || tier.End <= p.Keep:
			continue
		case d.link.node.Store == nil:
			a.conflict = fmt.Sprintf(reason+"and node %d has no %s. Set it there", d.link.node.ID, setting.RemoteURL)
			return nil
		}
		p.tier, err = remote.Truncate(d.link.node.Store, tier, p.Keep)
		if err != nil {
			return fmt.Errorf("the tier of partition %d here: %w", i, err)
		}
		p.Keep = p.tier.End
	}
	return nil
}

// setTierAside makes a durable copy of a tier from an offset on. It continues the copies of earlier
// attempts, since the tier can grow until the topic is closed.
func (d *adopter) setTierAside(ctx context.Context, t *image.Topic, index int32, from int64) error {
	id, tier := t.PartitionID(index), t.Partitions[index].Tier
	whole := aside.File{Topic: t.Name, TopicID: t.ID.String(), Partition: index, First: max(from, tier.Start),
		Next: tier.End, LastEpoch: tier.LastEpoch}
	f := whole
	if saved, exists := d.tiersAside[id]; exists && saved.First <= f.First {
		f.First = max(f.First, saved.Next)
	}
	if f.First >= f.Next {
		return nil
	}
	if err := aside.Write(d.link.node.Files, f, tierBatches(ctx, d.link.node.Store, tier, f.First)); err != nil {
		return fmt.Errorf("node %d cannot set the tier of partition %d aside: %w", d.link.node.ID, index, err)
	}
	d.tiersAside[id] = whole
	d.link.node.Log.Error("committed records set aside: the cluster has continued without them; "+
		"'troupe salvage produce' brings them back",
		"topic", t.Name, "partition", index, "first", f.First, "next", f.Next, "file", f.Path())
	return nil
}

var errScanEnded = errors.New("the reader has stopped")

func tierBatches(ctx context.Context, store logview.Store, t *logview.Tier, from int64) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		err := remote.Scan(store, t, from, func(batches []byte) error {
			if !yield(batches, nil) {
				return errScanEnded
			}
			return ctx.Err()
		})
		if err != nil && err != errScanEnded {
			yield(nil, err)
		}
	}
}
