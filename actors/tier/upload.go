package tier

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// upload writes the next object of a partition, and returns the tier that has it; nil if there is
// no batch to upload.
func upload(store logview.Store, b *remote.Builder, m *message.Upload, nonce uint64, now time.Time) (*logview.Tier, error) {
	before := m.View.Bounds().Tier
	var earlier *remote.Manifest
	var err error
	if before.HasRecords() { // first, so that a store that is down costs no reading of the log
		earlier, err = remote.ReadManifest(store, before)
	}
	if err == nil {
		err = readBatches(b, m)
	}
	if err != nil || b.Len() == 0 {
		return nil, err
	}
	aborted, err := m.View.AbortedTxns(m.From, b.Next())
	if err != nil {
		return nil, err
	}
	name := remote.Name{Partition: m.Partition, Base: m.From, LeaderEpoch: m.LeaderEpoch, Version: before.OrZero().Version + 1, Nonce: nonce}
	object, after, _, err := b.Finish(name, before, earlier, m.From, aborted, now)
	if err == nil {
		err = store.Put(name.String(), object)
	}
	if err != nil {
		return nil, err
	}
	return &after, nil
}

// readBatches fills the builder from the log, and checks each batch.
func readBatches(b *remote.Builder, m *message.Upload) error {
	b.Reset()
	for at := m.From; at < m.Limit && b.Len() < m.MaxBytes; at = b.Next() {
		s, err := m.View.Read(at, m.Limit, m.MaxBytes-b.Len(), b.Len() == 0)
		if err != nil || s.Bytes == 0 {
			return err
		}
		b.Grow(s.Bytes)
		if err := b.ReadFrom(s); err != nil {
			return cmp.Or(logview.FindDamage(m.View, s), err) // with its file and its batches
		}
	}
	return nil
}
