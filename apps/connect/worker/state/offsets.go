package state

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
)

// Offsets follows the topic GROUP-offsets, which is written only in transactions. Its keys are:
//
//	["NAME",{...}]                              a source's position, as Kafka Connect stores it
//	{"source":"NAME",...,"piece":0}             a piece of a long field of that position
//	{"receipt":"NAME",...,"task":0}             a source's Receipt for a partition
//	{"sink":"NAME","topic":"T","partition":0}   a sink's Progress
//	{"tasks":"NAME"}                            a Generation
//	{"format":"NAME"}                           a Format
//	{"edition":"NAME"}                          with "first_edition" and "defaults", an Origin
//	{"unnamed":"HASH"}                          the last name of a file without one
type Offsets struct {
	cluster *Cluster
	cancel  context.CancelFunc
	// loaded is closed when table or err is set. Methods that read need a Sync or IsLoaded first.
	loaded chan struct{}
	table  *sdk.Table[[]byte]
	err    error
}

// OpenOffsets begins to read the topic. Close must follow. It waits only a moment for the end: the
// transaction of a killed task holds that back until its successor has started.
func OpenOffsets(ctx context.Context, c *Cluster) (*Offsets, error) {
	const patience = 500 * time.Millisecond
	topic, err := ensureTopic(ctx, c, offsetsSuffix, sdk.Bytes())
	if err != nil {
		return nil, err
	}
	o := &Offsets{cluster: c, loaded: make(chan struct{})}
	var loading context.Context
	loading, o.cancel = context.WithCancel(context.Background())
	go func() {
		defer close(o.loaded)
		o.table, o.err = topic.Table(loading)
	}()
	select {
	case <-o.loaded:
		return o, o.err
	case <-time.After(patience):
		return o, nil
	}
}

// Close stops following the topic.
func (o *Offsets) Close() {
	o.cancel()
	<-o.loaded
	if o.err == nil {
		o.table.Close()
	}
}

// IsLoaded reports whether the topic has been read once.
func (o *Offsets) IsLoaded() bool {
	select {
	case <-o.loaded:
		return o.err == nil
	default:
		return false
	}
}

// Sync waits for everything that was committed before the call.
func (o *Offsets) Sync(ctx context.Context) error {
	select {
	case <-o.loaded:
	case <-ctx.Done():
		return fmt.Errorf("%s%s is not read to its end: %w", o.cluster.Group, offsetsSuffix, ctx.Err())
	}
	if o.err != nil {
		return o.err
	}
	return o.table.Sync(ctx)
}

// record returns one for the topic; a tombstone if isDeleted.
func (o *Offsets) record(key, value any, isDeleted bool) (*kgo.Record, error) {
	r := &kgo.Record{Topic: o.cluster.Group + offsetsSuffix}
	var keyErr, valueErr error
	r.Key, keyErr = json.Marshal(key)
	if !isDeleted {
		r.Value, valueErr = json.Marshal(value)
	}
	return r, cmp.Or(keyErr, valueErr)
}

// decode reads JSON with exact numbers. An offset that cannot be read must not pass for none.
func (o *Offsets) decode(key string, data []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(into); err != nil {
		return fmt.Errorf("%s%s has an unreadable record with the key %.200s: %w", o.cluster.Group, offsetsSuffix, key, err)
	}
	return nil
}

// rawRecord returns one for the topic; a tombstone without a value.
func (o *Offsets) rawRecord(key string, value []byte) *kgo.Record {
	return &kgo.Record{Topic: o.cluster.Group + offsetsSuffix, Key: []byte(key), Value: value}
}

// rows returns the rows whose keys begin with one of the prefixes and the connector's name.
func (o *Offsets) rows(connector string, prefixes ...string) map[string][]byte {
	encoded, _ := json.Marshal(connector) // a string cannot fail
	name, found := string(encoded)+",", map[string][]byte{}
	for key, value := range o.table.All() {
		for _, prefix := range prefixes {
			if rest, has := strings.CutPrefix(key, prefix); has && strings.HasPrefix(rest, name) {
				found[key] = value
			}
		}
	}
	return found
}

// Tombstones returns the records that delete all offsets of a connector.
func (o *Offsets) Tombstones(connector string) (all []*kgo.Record) {
	for key := range o.rows(connector, positionPrefix, piecePrefix, receiptPrefix, `{"sink":`) {
		all = append(all, o.rawRecord(key, nil))
	}
	return all
}

// Generation reports that no task of earlier settings can commit any more. A connector without one
// has never had more than one task.
type Generation struct {
	// Version is that of the settings.
	Version string `json:"version"`
	Tasks   int    `json:"tasks"`
	// Order is empty while the tasks of a sink divide the partitions of each topic.
	Order KeyOrder `json:"order,omitempty"`
}

// KeyOrder is a step towards one task for each topic of a sink.
type KeyOrder string

const (
	// OrderWanted means that the tasks which divide partitions can still commit.
	OrderWanted KeyOrder = "wanted"
	// OrderKept means that those tasks are fenced.
	OrderKept KeyOrder = "kept"
)

// NewGeneration returns a generation for a connector's settings. With an order it has another
// version, so that the tasks of a release without orders wait instead of reading their partitions.
func NewGeneration(c Connector, order KeyOrder) Generation {
	g := Generation{Version: c.Version(), Tasks: c.Tasks, Order: order}
	if order != "" {
		g.Version += " ordered"
	}
	return g
}

func generationKey(connector string) map[string]string { return map[string]string{"tasks": connector} }

// Generation returns that of a connector.
func (o *Offsets) Generation(connector string) (Generation, error) {
	g := Generation{Tasks: 1}
	key, _ := json.Marshal(generationKey(connector)) // strings cannot fail
	if value, ok := o.table.Get(string(key)); ok {
		err := o.decode(string(key), value, &g)
		return g, err
	}
	return g, nil
}

// GenerationRecord returns the record that stores a generation.
func (o *Offsets) GenerationRecord(connector string, g Generation) *kgo.Record {
	r, _ := o.record(generationKey(connector), g, false) // strings and numbers cannot fail
	return r
}
