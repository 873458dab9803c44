package streams

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"time"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams/internal/graph"
	"github.com/troupe-broker/troupe/sdk/streams/internal/query"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// Queryable is a Table, a GlobalTable, a Store, or a VersionedTable with its latest versions.
type Queryable[K, V any] interface {
	content() content[K, V]
}

// content is what a query needs of a table or a store.
type content[K, V any] struct {
	topology *Topology
	// identity differs for tables that share a store.
	identity any
	store    *graph.Store
	keys     sdk.Codec[K]
	values   sdk.Codec[V]
	lookup   func(rows state.Reader, key K) row[V]
	// scattered is true if a key can be in any task.
	scattered bool
}

func (t Table[K, V]) content() content[K, V] {
	return content[K, V]{topology: t.changes.topology, identity: t.changes, store: t.store, keys: t.keys, values: t.values,
		lookup: t.lookup, scattered: t.rekeyed}
}

// source returns the content without its types.
func (c content[K, V]) source() *query.Source {
	return &query.Source{Identity: c.identity, Store: c.store.Name, Windows: c.store.Windows,
		Scattered: c.scattered && c.store.Windows == nil, Unchecked: c.store.Topic != "", ParseKey: c.parseKey, Show: c.show,
		Lookup: func(rows state.Reader, key []byte) ([]byte, int64) {
			r := c.lookup(rows, decodeStored(c.keys, c.store.Name, key))
			if !r.OK {
				return nil, 0
			}
			return encode(c.values, r.Value), r.time
		}}
}

// encodeKey returns the bytes of a key, which are never nil.
func (c content[K, V]) encodeKey(key K) ([]byte, error) {
	encoded, err := internal(c.keys).Encode(key)
	return append([]byte{}, encoded...), err
}

func (c content[K, V]) parseKey(text string) ([]byte, error) {
	var key K
	if w, ok := any(&key).(innerKeyParser); ok && c.store.Windows != nil {
		if err := w.parseKey(text); err != nil {
			return nil, err
		}
		return c.encodeWithoutWindow(key)
	}
	if err := parseText(text, &key); err != nil {
		return nil, err
	}
	return c.encodeKey(key)
}

// parseText reads a key as JSON. A key that is a string in JSON has no quotes.
func parseText[K any](text string, key *K) error {
	if plain, ok := any(key).(*string); ok {
		*plain = text // also if it is not UTF-8
		return nil
	}
	quoted, _ := json.Marshal(text) // a string cannot fail
	if json.Unmarshal(quoted, key) != nil && json.Unmarshal([]byte(text), key) != nil {
		return fmt.Errorf("%.100s is no key of the type %T: write it as a response shows it", strconv.Quote(text), *key)
	}
	return nil
}

// show returns a row for JSON. That replaces text which is not UTF-8, so such a key gets its bytes
// too, without a window.
func (c content[K, V]) show(encoded query.Row) (any, error) {
	row, err := c.decode(encoded)
	if err != nil {
		return nil, err
	}
	shown := struct {
		Row[K, V]
		KeyHex string `json:"keyHex,omitempty"`
	}{Row: row}
	if losesTextInJSON(row.Key) {
		if c.store.Windows != nil {
			encoded.Key = c.store.Windows.Key(encoded.Key)
		}
		shown.KeyHex = hex.EncodeToString(encoded.Key)
	}
	return shown, nil
}

// losesTextInJSON reports whether JSON replaces bytes of a key that are not UTF-8. A key can also
// contain the replacement character itself, and then it is read back unchanged.
func losesTextInJSON[K any](key K) bool {
	encoded, _ := json.Marshal(key) // an error fails the response later
	if !text.JSONHasReplacement(encoded) {
		return false
	}
	var read K
	return json.Unmarshal(encoded, &read) != nil || !reflect.DeepEqual(read, key)
}

func (c content[K, V]) decode(encoded query.Row) (row Row[K, V], err error) {
	row.Time = time.UnixMilli(encoded.Time).UTC()
	row.Key, err = internal(c.keys).Decode(encoded.Key)
	if err == nil {
		row.Value, err = internal(c.values).Decode(encoded.Value)
	}
	if err != nil {
		return Row[K, V]{}, fmt.Errorf("a row of the store %s cannot be decoded: %w", c.store.Name, err)
	}
	return row, nil
}
