package backups

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// logCopy is what the store has of one partition.
type logCopy struct {
	chain backup.Chain
	// origin is the folder of the catalog that the chain is from; empty once it has been compared with
	// the log.
	origin backup.Folder
	// closed continues the chain up to the cut, with an end for each transaction.
	closed logview.Tier
}

// copier copies one partition up to a cut.
type copier struct {
	*creation
	source  *source
	builder *remote.Builder
	logCopy
	outcome outcome
}

// outcome is how a copy can differ from the log at the cut.
type outcome struct {
	// gap is the first offset that had no record when it was read, or noGap.
	gap int64
	// overtaken: the cluster has deleted records after the cut, and before they were read.
	overtaken bool
}

func (c *copier) run(ctx context.Context) error {
	if err := c.chooseChain(ctx); err != nil {
		return err
	}
	for start := c.source.bounds.Start; ; {
		err := c.copyFrom(ctx, start)
		if !errors.Is(err, kerr.OffsetOutOfRange) {
			return err
		}
		later, startErr := c.source.logStart(ctx)
		if startErr != nil || later <= start {
			return cmp.Or(startErr, error(transient{err}))
		}
		c.outcome.overtaken = true
		start = min(later, c.source.bounds.End)
	}
}

// chooseChain continues the cluster's tier or an earlier copy if it can, and else begins again.
func (c *copier) chooseChain(ctx context.Context) error {
	s, b := c.source, c.source.bounds
	usable := c.chain.Tier.HasRecords() && c.chain.Tier.End <= b.Stable && c.chain.Tier.End > b.Start &&
		max(s.UncleanEpoch, s.RewindEpoch) <= c.chain.LeaderEpoch && c.chain.LeaderEpoch <= s.LeaderEpoch && b.Purged <= c.chain.PurgeLimit
	if c.origin == backup.Finished && s.topic.Compacted && c.chain.Tier.End != b.Stable {
		usable = false // superseded and deleted values must not stay for ever
	}
	tiered := c.shared && s.Tier.HasRecords() && s.Tier.End <= b.Stable
	if usable && c.origin != "" && (!tiered || s.Tier.End < c.chain.Tier.End) {
		var err error
		usable, err = c.isIntact(ctx)
		if err != nil {
			return err
		}
	}
	switch {
	case tiered && (!usable || s.Tier.End >= c.chain.Tier.End):
		c.chain = backup.Chain{Tier: *s.Tier}
	case !usable:
		c.chain = backup.Chain{Tier: logview.Tier{LastEpoch: -1}}
	}
	c.origin = ""
	c.chain.LeaderEpoch = s.LeaderEpoch
	c.chain.PurgeLimit = max(c.chain.PurgeLimit, c.chain.Tier.End, b.Purged)
	return nil
}

// isIntact reports whether the objects of an earlier run's chain exist, and the log still has its
// last batch. Leader epochs alone prove nothing: a cluster that continues from copies of its disks
// uses them again.
func (c *copier) isIntact(ctx context.Context) (bool, error) {
	complete := true
	err := remote.Walk(c.store, &c.chain.Tier, func(e remote.Entry) error {
		complete = complete && c.objects[e.Section.Object] > e.Bytes
		return nil
	})
	if err != nil && !remote.IsDamaged(err) {
		return false, err
	}
	if err != nil || !complete {
		return false, nil
	}
	f, err := c.source.fetch(ctx, c.chain.Tier.End-1, 0, readUncommitted, 1)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return false, nil
	}
	return err == nil && f.batches[0].NextOffset() == c.chain.Tier.End && fingerprint(f.batches[0]) == c.chain.Fingerprint, err
}

// fingerprint identifies a batch among those with its offset. It is never 0.
func fingerprint(b record.Batch) uint64 { return uint64(b.LeaderEpoch()+1)<<32 | uint64(b.CRC()) }

// copyFrom brings the chain up to the last stable offset, and closes it.
func (c *copier) copyFrom(ctx context.Context, start int64) (err error) {
	b := c.source.bounds
	c.chain.Tier, _, err = remote.Expire(c.store, &c.chain.Tier, nil, remote.Limits{Start: start, BeforeMillis: -1, KeepBytes: -1})
	if err != nil {
		return err
	}
	stable := c.newWriter(c.chain.Tier)
	stable.written = func() {
		c.chain.Tier = stable.tier
		c.chain.Fingerprint = stable.last
		c.save(c.source.id, c.logCopy)
	}
	if err := c.read(ctx, c.chain.Tier.End, b.Stable, readCommitted, stable.add); err != nil {
		return err
	}
	if err := stable.finishAt(b.Stable); err != nil {
		return err
	}
	c.closed, err = c.close(ctx)
	return err
}

func (c *copier) read(ctx context.Context, from, limit int64, isolation int8, each func(fetched) error) error {
	gap, err := c.source.read(ctx, from, limit, isolation, c.throttle.fetchBytes(), c.throttle.paced(ctx, each))
	c.outcome.gap = min(c.outcome.gap, gap)
	return err
}

// close continues the chain with the records above the last stable offset, and with an abort marker
// for each transaction that is open at the cut. It reads them twice, since an object's index needs
// the outcome of transactions that end in a later one.
func (c *copier) close(ctx context.Context) (logview.Tier, error) {
	from, end := c.chain.Tier.End, c.source.bounds.End
	if from >= end {
		return c.chain.Tier, nil
	}
	txns := transactions{open: map[int64]openTxn{}}
	if err := c.read(ctx, from, end, readUncommitted, txns.add); err != nil {
		return logview.Tier{}, err
	}
	markers, err := txns.abortOpen(end, c.source.LeaderEpoch, time.Now())
	if err != nil {
		return logview.Tier{}, err
	}
	w := c.newWriter(c.chain.Tier)
	w.known = txns.aborted
	if err := c.read(ctx, from, end, readUncommitted, w.add); err != nil {
		return logview.Tier{}, err
	}
	if err := w.add(fetched{batches: markers}); err != nil {
		return logview.Tier{}, err
	}
	err = w.finishAt(end)
	return w.tier, err
}
