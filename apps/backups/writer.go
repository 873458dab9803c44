package backups

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// objectWriter continues a tier with objects.
type objectWriter struct {
	*copier
	tier     logview.Tier
	manifest *remote.Manifest // of tier; nil until it is needed
	// last is the fingerprint of the last batch, and lastEpoch its leader epoch.
	last      uint64
	lastEpoch int32
	// known are aborted transactions that the leader does not report.
	known []logview.AbortedTxn
	// reported are the aborted transactions that the leader has named for the builder's batches.
	reported map[txnStart]bool
	// markers has the offsets of the builder's abort markers, by producer id.
	markers map[int64][]int64
	// written is called after each object.
	written func()
}

type txnStart struct{ producer, first int64 }

func (c *copier) newWriter(tier logview.Tier) *objectWriter {
	c.builder.Reset()
	return &objectWriter{copier: c, tier: tier, lastEpoch: max(tier.LastEpoch, 0), reported: map[txnStart]bool{},
		markers: map[int64][]int64{}, written: func() {}}
}

// add ends an object only after a response, since that names the aborted transactions of its
// batches.
func (w *objectWriter) add(f fetched) error {
	for _, a := range f.aborted {
		w.reported[txnStart{a.ProducerID, a.FirstOffset}] = true
	}
	for _, b := range f.batches {
		if err := w.builder.Add(b); err != nil {
			return err
		}
		w.last = fingerprint(b)
		w.lastEpoch = b.LeaderEpoch()
		if isAbort(b) {
			w.markers[b.ProducerID()] = append(w.markers[b.ProducerID()], b.BaseOffset())
		}
	}
	if w.builder.Len() < w.ObjectBytes {
		return nil
	}
	return w.flush()
}

// finishAt writes the last object. An empty batch keeps the log's end if compaction has removed the
// records before it.
func (w *objectWriter) finishAt(end int64) error {
	if max(w.tier.End, w.builder.Next()) < end {
		b := record.NewBuilder(end - 1)
		b.LeaderEpoch = w.lastEpoch
		b.Add(time.Now().UnixMilli(), nil, nil)
		batch, err := b.Build(nil)
		if err == nil {
			err = w.add(fetched{batches: []record.Batch{record.EmptyBatch(batch)}})
		}
		if err != nil {
			return err
		}
	}
	return w.flush()
}

// aborted returns the list for the object's index. A marker in a later object counts as being right
// after this one.
func (w *objectWriter) aborted() []logview.AbortedTxn {
	all := slices.Clone(w.known)
	for x := range w.reported {
		last := max(w.builder.Next(), x.first)
		if i, _ := slices.BinarySearch(w.markers[x.producer], x.first); i < len(w.markers[x.producer]) {
			last = w.markers[x.producer][i]
		}
		all = append(all, abortedTxn(x.producer, x.first, last))
	}
	slices.SortFunc(all, func(a, b logview.AbortedTxn) int {
		return cmp.Or(cmp.Compare(a.LastOffset, b.LastOffset), cmp.Compare(a.FirstOffset, b.FirstOffset))
	})
	return all
}

func (w *objectWriter) flush() (err error) {
	if w.builder.Len() == 0 {
		return nil
	}
	if w.manifest == nil {
		w.manifest, err = remote.ReadManifest(w.store, &w.tier)
		if err != nil {
			return err
		}
	}
	// No commit of a tier has version 0, so the object lives only as long as something refers to it.
	name := remote.Name{Partition: w.source.id, Base: w.tier.End, LeaderEpoch: w.source.LeaderEpoch, Nonce: rand.Uint64()}
	name = name.After(&w.tier)
	object, after, manifest, err := w.builder.Finish(name, &w.tier, w.manifest, w.tier.Start, w.aborted(), time.Now())
	if err != nil {
		return err
	}
	if err := w.store.Put(name.String(), object); err != nil {
		return err
	}
	w.copied.Add(int64(w.builder.Len()))
	w.tier = after
	w.manifest = manifest
	w.builder.Reset()
	clear(w.reported)
	clear(w.markers)
	w.written()
	return nil
}
