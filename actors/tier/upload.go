package tier

import (
	"cmp"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

// readManifest returns a tier's manifest, and notes the loss of its newest object.
func (d *uploaderJobDone) readManifest(store logview.Store, t *logview.Tier, now time.Time) (*remote.Manifest, error) {
	m, err := remote.SalvageManifest(store, t, d.historyEpoch, now)
	if m.IsSalvaged() {
		d.lost = append(d.lost, &probeOffset{d.from.Address.Partition, m.Entries[len(m.Entries)-1].Base})
	}
	return m, err
}

// expire returns the tier that remains; nil if nothing expires.
func (d *uploaderJobDone) expire(store logview.Store, m *message.ExpireTier, now time.Time) (*logview.Tier, error) {
	var manifest *remote.Manifest
	var err error
	if m.Start < m.Tier.OrZero().End { // deleting all records needs no object
		manifest, err = d.readManifest(store, m.Tier, now)
	}
	if err != nil {
		return nil, err
	}
	limits := remote.Limits{Start: m.Start, BeforeMillis: m.BeforeMillis, KeepBytes: m.KeepBytes, Hold: m.Hold}
	after, changed, err := remote.Expire(store, m.Tier, manifest, limits)
	if !changed {
		return nil, err
	}
	return &after, nil
}

// checkObjects notes the lost objects of a range.
func (d *uploaderJobDone) checkObjects(store logview.Store, m *message.CheckObjects) *message.ObjectsChecked {
	missing, err := remote.FindMissing(store, m.Tier, d.historyEpoch, m.From, m.Below)
	if len(missing) == 0 {
		return &message.ObjectsChecked{Below: m.Below, Err: err}
	}
	for _, offset := range missing[:min(len(missing), damagedMax)] {
		d.lost = append(d.lost, &probeOffset{m.Partition, offset})
	}
	return &message.ObjectsChecked{Below: missing[0], IsLost: true}
}

// upload writes the next object of a partition, and returns the tier that has it; nil if there is
// no batch to upload.
func (d *uploaderJobDone) upload(
	store logview.Store, m *message.Upload, nonce uint64, now time.Time,
) (*logview.Tier, error) {
	b, before := d.builder, m.View.Bounds().Tier
	// First, so that a store that is down costs no reading of the log.
	earlier, err := d.readManifest(store, before, now)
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
	if m.ByArrival {
		b.ArrivalMillis = logview.ArrivalOf(m.View, b.Next()-1, now).UnixMilli()
	}
	name := remote.Name{Partition: m.Partition, Base: m.From, LeaderEpoch: m.LeaderEpoch, Version: before.OrZero().Version + 1, Nonce: nonce}
	name = name.After(before)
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
