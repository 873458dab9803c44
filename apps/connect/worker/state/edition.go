package state

import (
	"bytes"
	"context"
	"encoding/json"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Edition names the release whose defaults a connector has. It belongs to the connector's name, so
// it outlasts a reset and a deletion.
type Edition string

// The editions. There will be no more: later defaults are stored as values.
const (
	Edition03 Edition = "0.3"
	Edition04 Edition = "0.4"
	Edition05 Edition = "0.5"
	Edition06 Edition = "0.6"
)

// Releases 0.4.0 and 0.5.0 only test whether these keys exist, so Edition03 needs its own key.
const editionField, firstEditionField = "edition", "first_edition"

const defaultsField = "defaults"

func editionKey(field, connector string) string {
	key, _ := json.Marshal(map[string]string{field: connector}) // strings cannot fail
	return string(key)
}

// FirstEditionRecords returns the records that give a connector [Edition03].
func (o *Offsets) FirstEditionRecords(connector string) []*kgo.Record {
	return []*kgo.Record{o.rawRecord(editionKey(firstEditionField, connector), []byte("1")),
		o.rawRecord(editionKey(editionField, connector), nil)}
}

// EditionRecords returns the records that store a later edition, and a JSON object of defaults
// unless that is empty. The defaults come first, so a reader that sees the edition has them too.
func (o *Offsets) EditionRecords(connector string, e Edition, defaults string) (all []*kgo.Record) {
	if defaults != "" {
		all = append(all, o.rawRecord(editionKey(defaultsField, connector), []byte(defaults)))
	}
	return append(all, o.rawRecord(editionKey(editionField, connector), []byte(strconv.Quote(string(e)))))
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

// Origin is what the topic of offsets shows of the releases that have run a connector.
type Origin struct {
	// Stored is empty if no record names the edition.
	Stored Edition
	// Defaults is the JSON object of values that were stored at its creation, or empty.
	Defaults string
	// IsAfter03: a release after 0.3.0 has created the connector.
	IsAfter03  bool
	HasOffsets bool
	// HasRulesOf05: an offset has a field that release 0.5.0 writes where its own defaults apply.
	HasRulesOf05 bool
}

// Origin returns a connector's origin. It is zero until the topic has been read.
func (o *Offsets) Origin(connector string) (origin Origin) {
	if o == nil || !o.IsLoaded() {
		return origin
	}
	// The offsets are read first: if this release has written any, the edition is found below.
	for _, value := range o.rows(connector, positionPrefix, `{"sink":`) {
		origin.HasOffsets = true
		mayHaveRules := bytes.Contains(value, []byte(`"cluster"`)) || bytes.Contains(value, []byte(`"reads_once"`))
		if origin.HasRulesOf05 || !mayHaveRules {
			continue
		}
		var fields struct {
			Cluster   string `json:"cluster"`
			ReadsOnce bool   `json:"reads_once"`
		}
		_ = json.Unmarshal(value, &fields) // an unreadable offset fails its task
		origin.HasRulesOf05 = fields.Cluster != "" || fields.ReadsOnce
	}
	if value, has := o.table.Get(editionKey(editionField, connector)); has {
		origin.IsAfter03 = true
		_ = json.Unmarshal(value, &origin.Stored) // both 0.4.0 and 0.5.0 write the number 2
		defaults, _ := o.table.Get(editionKey(defaultsField, connector))
		origin.Defaults = string(defaults)
	} else if _, has := o.table.Get(editionKey(firstEditionField, connector)); has {
		origin.Stored = Edition03
	}
	return origin
}
