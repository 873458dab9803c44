package state

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kgo"
)

func nameKey(field, connector string) string {
	key, _ := json.Marshal(map[string]string{field: connector}) // strings cannot fail
	return string(key)
}

// Format has defaults of settings by their names: the forms that a connector's name keeps, since
// its topics and tables have them. It outlasts a reset, a deletion and a purge.
type Format map[string]string

// Format returns the format of a name. It is nil if the topic, as far as it is read, has none.
func (o *Offsets) Format(connector string) (f Format) {
	if o == nil || !o.IsLoaded() {
		return nil
	}
	value, _ := o.table.Get(nameKey("format", connector))
	_ = json.Unmarshal(value, &f) // there may be no record
	return f
}

// FormatRecord returns the record that stores a format, which must not be nil. It must be committed
// no later than any change of the name's settings or offsets.
func (o *Offsets) FormatRecord(connector string, f Format) *kgo.Record {
	value, _ := json.Marshal(f) // strings cannot fail
	return o.rawRecord(nameKey("format", connector), value)
}

// Store commits records of a connector, with the transactional ID of its first task.
func (o *Offsets) Store(ctx context.Context, connector string, records []*kgo.Record) error {
	producer, err := o.cluster.NewProducer(ctx, o.cluster.TransactionalID(TaskID{Connector: connector}))
	if err != nil {
		return err
	}
	defer producer.Close()
	return producer.Write(ctx, GroupOffsets{}, records...)
}

// Origin is what releases up to 0.7.0 have stored about a name. It matters only without a [Format].
type Origin struct {
	// Edition is "0.3" to "0.6", or empty if no record names it.
	Edition string
	// IsAfter03 is set if a release after 0.3.0 has created the name, and HasDefaults if 0.7.0 has.
	IsAfter03, HasDefaults bool
	HasOffsets             bool
}

// Origin returns a name's origin. It is zero until the topic has been read.
func (o *Offsets) Origin(connector string) (origin Origin) {
	if o == nil || !o.IsLoaded() {
		return origin
	}
	origin.HasOffsets = len(o.rows(connector, positionPrefix, `{"sink":`)) > 0
	if value, has := o.table.Get(nameKey("edition", connector)); has {
		origin.IsAfter03 = true
		_ = json.Unmarshal(value, &origin.Edition) // both 0.4.0 and 0.5.0 write the number 2
		_, origin.HasDefaults = o.table.Get(nameKey("defaults", connector))
	} else if _, has := o.table.Get(nameKey("first_edition", connector)); has {
		origin.Edition = "0.3"
	}
	return origin
}

// RollbackRecords returns the records with which 0.7.0 creates a name. Without them, that release
// takes a name for one of 0.3.0, and moves its keys.
func (o *Offsets) RollbackRecords(connector string) []*kgo.Record {
	const defaults = `{"bigint.unsigned.handling.mode":"precise","include.query.with.masks":"false",` +
		`"missing.field":"fail","publication.all.inserts":"true","snapshot.added.defaults":"true",` +
		`"stream.new.tables":"true","strict.masks":"true"}`
	return []*kgo.Record{o.rawRecord(nameKey("defaults", connector), []byte(defaults)),
		o.rawRecord(nameKey("edition", connector), []byte(`"0.6"`))}
}
