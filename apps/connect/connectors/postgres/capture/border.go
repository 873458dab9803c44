package capture

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
)

// border divides a table into the rows that have been read and the others. Rows are read in the
// order of their key. A table without a key, or with one of an extension's type, is read in the
// order of a hash, which a change has too.
type border struct {
	Table      uint32     `json:"table"`
	Membership membership `json:"membership"`
	// Columns and Types have those of the key, or those that are hashed.
	Columns  []string `json:"columns"`
	Types    []uint32 `json:"types"`
	IsHashed bool     `json:"hashed"`
	// Last has the key or the hash of the last row that was read. It is replaced, never changed.
	Last []string `json:"last"`
	// Ties is the number of rows with that hash that were read.
	Ties int64 `json:"ties"`
	// IsUnusable is set after the table has changed so that the border cannot be applied. The table
	// is then read from its beginning.
	IsUnusable bool `json:"void"`
}

func newBorder(t *table, m membership) *border {
	columns := t.ownKey()
	isHashed := columns == nil || slices.ContainsFunc(columns, func(i int) bool {
		return !t.columns[i].dataType.isBuiltin
	})
	if columns == nil {
		columns = slices.DeleteFunc(slices.Clone(t.Fields), func(i int) bool { return t.columns[i].isGenerated })
	}
	b := borderBy(t, m, columns)
	b.IsHashed = isHashed
	return b
}

// borderBy returns one before the first row in the order of some columns.
func borderBy(t *table, m membership, columns []int) *border {
	b := &border{Table: t.oid, Membership: m}
	for _, i := range columns {
		b.Columns = append(b.Columns, t.columns[i].Name)
		b.Types = append(b.Types, t.columns[i].typeOID)
	}
	return b
}

func (b *border) isValid() bool {
	return len(b.Types) == len(b.Columns) && (b.IsHashed && len(b.Last) == 1 || len(b.Last) == len(b.Columns) && len(b.Last) > 0)
}

// find returns the places of the border's columns. ok is false if one is gone, or has another type.
func (b *border) find(t *table) (columns []int, ok bool) {
	for i, name := range b.Columns {
		at := findColumn(t.columns, name)
		if at < 0 || t.columns[at].typeOID != b.Types[i] || t.columns[at].cast == "" {
			return nil, false
		}
		columns = append(columns, at)
	}
	return columns, true
}

// hash returns the expression by which the rows are sorted if IsHashed is set.
func (b *border) hash() string {
	var parts []string
	for _, name := range b.Columns {
		parts = append(parts, fmt.Sprintf("concat(num_nulls(%[1]s), %[1]s, chr(31))", quote(name)))
	}
	return `encode(sha256(convert_to(` + strings.Join(append(parts, "''"), " || ") + `, 'UTF8')), 'hex') COLLATE "C"`
}

// hashRow returns what [border.hash] computes.
func hashRow(columns []int, row []cell) string {
	var text []byte
	for _, i := range columns {
		nulls := byte('1')
		if row[i].Kind == core.TextCell {
			nulls = '0'
		}
		text = append(append(append(text, nulls), row[i].Text...), 31)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:])
}

// covers reports whether a row is among those that have been read. isOld is set for a row that a
// change removes. Rows with the last hash are alike: an old one counts as read as long as any was,
// and a new one as unread.
func (b *border) covers(ctx context.Context, d *database, t *table, row []cell, isOld bool) (bool, error) {
	columns, ok := b.find(t)
	b.IsUnusable = b.IsUnusable || !ok || (isOld && !t.identifies(columns))
	if b.IsUnusable {
		return true, nil
	}
	if b.IsHashed {
		order := strings.Compare(hashRow(columns, row), b.Last[0])
		if order == 0 && isOld && b.Ties > 0 {
			b.Ties--
			return true, nil
		}
		return order < 0, nil
	}
	key := make([]string, len(columns))
	for n, i := range columns {
		key[n] = row[i].Text
	}
	if order, ok := b.compareIntegers(key); ok {
		return order <= 0, nil
	}
	query := fmt.Sprintf("SELECT (%s) <= (%s)", castParameters(t, columns, 1), castParameters(t, columns, len(columns)+1))
	result, err := d.texts(ctx, query, append(key, b.Last...))
	return len(result) == 1 && string(result[0]) == "t", err
}

// compareIntegers compares a key with the last one. ok is false if that needs the database.
func (b *border) compareIntegers(key []string) (order int, ok bool) {
	const int8OID, int2OID, int4OID = 20, 21, 23
	for i := 0; i < len(key) && order == 0; i++ {
		if b.Types[i] != int8OID && b.Types[i] != int2OID && b.Types[i] != int4OID {
			return 0, false
		}
		x, _ := strconv.ParseInt(key[i], 10, 64)
		y, _ := strconv.ParseInt(b.Last[i], 10, 64)
		order = cmp.Compare(x, y)
	}
	return order, true
}

// count moves the border past a row with a hash.
func (b *border) count(hash []byte) {
	if b.Last == nil || b.Last[0] != string(hash) {
		b.Last = []string{string(hash)}
		b.Ties = 0
	}
	b.Ties++
}

// after returns a copy of the border that lies after the latest row.
func (b *border) after(row []cell, key []int) *border {
	moved := *b
	if !b.IsHashed {
		moved.Last = make([]string, len(key))
		for n, i := range key {
			moved.Last[n] = row[i].Text
		}
	}
	return &moved
}
