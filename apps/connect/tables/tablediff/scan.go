package tablediff

import (
	"context"
	"encoding/binary"
	"hash/maphash"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablediff/stored"
)

const (
	bucketCount = 1 << 16
	// searchValuesMax bounds the keys in a query. More rows are found by reading the whole table.
	searchValuesMax = 10_000
)

// buckets is a set of the buckets into which the hashes of keys fall.
type buckets [bucketCount / 8]byte

func (b *buckets) add(bucket uint16)      { b[bucket/8] |= 1 << (bucket % 8) }
func (b *buckets) has(bucket uint16) bool { return b[bucket/8]&(1<<(bucket%8)) != 0 }

func (c *comparison) hash(b []byte) uint64       { return maphash.Bytes(c.seed, b) }
func (c *comparison) bucketOf(key []byte) uint16 { return uint16(c.hash(key)) }

// scan visits the rows of a side, and returns their number.
func (t *tableDiff) scan(ctx context.Context, side int, search *stored.Search,
	visit func(cells [][]byte) error) (rows int64, err error) {
	const batch = 1024
	err = t.readers[side].Scan(ctx, stored.Scan{Table: t.layout.tables[side], Columns: t.layout.places[side],
		Search: search, Visit: func(cells [][]byte) error {
			rows++
			if rows%batch == 0 {
				t.Progress.rows.Add(batch)
			}
			return visit(cells)
		}})
	t.Progress.rows.Add(rows % batch)
	return rows, err
}

// findBuckets sums the hashes of all rows by bucket, and returns the buckets whose sums differ, or
// nil. Equal tables need no more than this reading, in any order of their rows.
func (t *tableDiff) findBuckets(ctx context.Context) (*buckets, error) {
	counts := [2]*int64{&t.report.SourceRows, &t.report.TargetRows}
	err := onBothSides(ctx, func(ctx context.Context, side int) (err error) {
		sums, keys := &t.sums[side], t.layout.keys
		spell := t.layout.quickSpellings(side, t.Source.Kind == t.Target.Kind)
		clear(sums[:])
		var row []byte
		*counts[side], err = t.scan(ctx, side, nil, func(cells [][]byte) error {
			row = appendFields(row[:0], spell, cells[:keys])
			bucket := t.bucketOf(row)
			for i := keys; i < len(cells); i++ {
				start := 0 // stands for NULL, since the key comes first
				if cells[i] != nil {
					start = len(row)
					row = spell[i](row, cells[i])
				}
				row = binary.LittleEndian.AppendUint32(row, uint32(start))
			}
			sums[bucket] += t.hash(row) | 1 // no number of equal rows sums to zero
			return nil
		})
		return err
	})
	if err != nil || t.sums[source] == t.sums[target] {
		return nil, err
	}
	differing := &buckets{}
	for i := range bucketCount {
		if t.sums[source][i] != t.sums[target][i] {
			differing.add(uint16(i))
		}
	}
	return differing, nil
}

// locateSuspects returns the buckets of the suspects, and their first fields unless those are many.
func (t *tableDiff) locateSuspects() (wanted *buckets, fields []string, err error) {
	wanted = &buckets{}
	c, err := t.suspects.open(0, t.suspects.size())
	for ; err == nil && c.record != nil; err = c.advance() {
		key, _ := cutFields(c.record, t.layout.keys)
		wanted.add(t.bucketOf(key))
		first, _ := cutFields(key, 1)
		if n := len(fields); n == 0 || (n <= searchValuesMax && fields[n-1] != string(first)) {
			fields = append(fields, string(first))
		}
	}
	if len(fields) > searchValuesMax {
		fields = nil
	}
	return wanted, fields, err
}

// collect sorts each side's rows in some buckets. fields can narrow them by their first column.
func (t *tableDiff) collect(ctx context.Context, wanted *buckets, fields []string, into *[2]sorter) error {
	return onBothSides(ctx, func(ctx context.Context, side int) error {
		spell, keys := t.layout.spell[side], t.layout.keys
		var record []byte
		_, err := t.scan(ctx, side, t.layout.search(side, fields), func(cells [][]byte) error {
			record = appendFields(record[:0], spell, cells[:keys])
			if !wanted.has(t.bucketOf(record)) {
				return nil
			}
			record = appendFields(record, spell[keys:], cells[keys:])
			return into[side].add(record)
		})
		if err != nil {
			return err
		}
		return into[side].sort()
	})
}
