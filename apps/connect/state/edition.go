package state

import (
	"context"
	"encoding/json"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func editionKey(connector string) string {
	key, _ := json.Marshal(map[string]string{"edition": connector}) // strings cannot fail
	return string(key)
}

// EditionRecord returns the record which shows that a connector is newer than release 0.3.0. It
// must be committed before the connector's first offset.
func (o *Offsets) EditionRecord(connector string) *kgo.Record {
	return o.rawRecord(editionKey(connector), []byte("2"))
}

// StoreEdition commits a connector's EditionRecord, with the transactional ID of its first task.
func (o *Offsets) StoreEdition(ctx context.Context, connector string) error {
	producer, err := o.cluster.NewProducer(ctx, o.cluster.TransactionalID(TaskID{Connector: connector}))
	if err != nil {
		return err
	}
	defer producer.Close()
	return producer.Write(ctx, GroupOffsets{}, o.EditionRecord(connector))
}

// HasEdition reports whether a connector has its EditionRecord.
func (o *Offsets) HasEdition(connector string) bool {
	_, has := o.table.Get(editionKey(connector))
	return has
}

// EditionTombstone returns the record that deletes an EditionRecord.
func (o *Offsets) EditionTombstone(connector string) *kgo.Record {
	return o.rawRecord(editionKey(connector), nil)
}

// firstEditionKey differs from editionKey, whose value release 0.4.0 does not read.
func firstEditionKey(connector string) string {
	key, _ := json.Marshal(map[string]string{"first_edition": connector}) // strings cannot fail
	return string(key)
}

// FirstEditionRecord returns the record that stands for the deleted settings and offsets of a
// connector of release 0.3.0. An EditionRecord outranks it.
func (o *Offsets) FirstEditionRecord(connector string) *kgo.Record {
	return o.rawRecord(firstEditionKey(connector), []byte("1"))
}

// IsOfFirstEdition reports whether release 0.3.0 has ever stored a connector or its offsets.
// isStored is set if it has a row of settings.
func (o *Offsets) IsOfFirstEdition(ctx context.Context, connector string, isStored bool) (bool, error) {
	isOld := func() bool {
		hasOffsets := len(o.Tombstones(connector)) > 0
		_, wasDeleted := o.table.Get(firstEditionKey(connector))
		return !o.HasEdition(connector) && (isStored || hasOffsets || wasDeleted)
	}
	if o.IsLoaded() && !isStored {
		// Another worker may just have deleted the name. A killed task's transaction must not hold up
		// new connectors, so the deletion waits for that instead.
		brief, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = o.Sync(brief)
	}
	if o.IsLoaded() && !isOld() {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*TransactionTimeout)
	defer cancel()
	if err := o.Sync(ctx); err != nil {
		return false, err
	}
	return isOld(), nil
}
