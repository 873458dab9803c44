//go:build integration

package main

import (
	"context"
	"hash/maphash"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// digest stands for final results, whatever their order.
type digest struct {
	Count int64  `json:"count"`
	Sum   uint64 `json:"-"`
}

var hashSeed = maphash.MakeSeed()

// results has the output of a query.
type results struct {
	// table is true if only the last record of a key counts.
	table  bool
	stream digest
	// rows has the hash of each row by that of its key.
	rows map[uint64]uint64
}

func newResults(table bool) *results { return &results{table: table, rows: map[uint64]uint64{}} }

func hashes(key, value []byte) (ofKey, ofRow uint64) {
	ofKey = maphash.Bytes(hashSeed, key)
	return ofKey, maphash.Comparable(hashSeed, [2]uint64{ofKey, maphash.Bytes(hashSeed, value)})
}

func (r *results) add(key, value []byte) {
	ofKey, ofRow := hashes(key, value)
	switch {
	case !r.table:
		r.stream.Count++
		r.stream.Sum += ofRow
	case value == nil:
		delete(r.rows, ofKey)
	default:
		r.rows[ofKey] = ofRow
	}
}

// has reports whether a table has a row.
func (r *results) has(key, value []byte) bool {
	ofKey, ofRow := hashes(key, value)
	return r.rows[ofKey] == ofRow
}

func (r *results) digest() digest {
	d := r.stream
	for _, row := range r.rows {
		d.Count++
		d.Sum += row
	}
	return d
}

// read adds a topic's records up to its present end. The reader keeps the markers.
func (r *results) read(ctx context.Context, reader *kgo.Client, topic string) error {
	ends, err := kadm.NewClient(reader).ListEndOffsets(ctx, topic)
	if err != nil {
		return err
	}
	unread := map[int32]int64{}
	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset > 0 {
			unread[end.Partition] = end.Offset
		}
	})
	for len(unread) > 0 {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			if !record.Attrs.IsControl() {
				r.add(record.Key, record.Value)
			}
			if record.Offset+1 >= unread[record.Partition] {
				delete(unread, record.Partition)
			}
		}
	}
	return nil
}
