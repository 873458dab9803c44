package capture

import (
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	// keysPerQuery keeps a key of 32 columns within the limit of parameters.
	keysPerQuery = 1000
	// earlyKeysMax bounds [comparison.keys].
	earlyKeysMax = 1 << 20
)

// correctEarlyInserts puts the corrections into the batch, each right after its insert.
func (c *comparison) correctEarlyInserts(ctx context.Context) error {
	if len(c.inserts) == 0 {
		return nil
	}
	byTable, corrections := map[uint32][]earlyInsert{}, map[int][]connect.Record{}
	for _, insert := range c.inserts {
		byTable[insert.table.oid] = append(byTable[insert.table.oid], insert)
	}
	c.inserts = nil
	batch := c.events.Records
	for oid, all := range byTable {
		for inserts := range slices.Chunk(all, keysPerQuery) {
			err := c.readPresent(ctx, oid, func(now *table, query rowQuery) error {
				present, err := c.readInserted(ctx, now, query, inserts)
				for i := 0; err == nil && i < len(inserts); i++ {
					c.events.Records = nil
					err = c.correct(ctx, now, inserts[i], present)
					corrections[inserts[i].end] = c.events.Records
				}
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	c.events.Records = nil
	for i, record := range batch {
		c.events.Records = append(append(c.events.Records, record), corrections[i+1]...)
	}
	return nil
}

// rowIn returns the inserted row with the columns that its table has now. New ones are null.
func (e earlyInsert) rowIn(now *table) []cell {
	row := make([]cell, len(now.columns))
	for i := range row {
		row[i].Kind = core.NullCell
		if at := findColumn(e.table.columns, now.columns[i].Name); at >= 0 {
			row[i] = e.row[at]
		}
	}
	return row
}

// readInserted returns the present rows that have the keys of some inserts, by [hashRow].
func (c *comparison) readInserted(ctx context.Context, now *table, query rowQuery, inserts []earlyInsert) (
	map[string][]cell, error) {
	const dataException = "22"
	key := now.ownKey()
	keys := make([][]string, len(inserts))
	for i, insert := range inserts {
		keys[i] = keyTexts(key, insert.rowIn(now))
		if keys[i] == nil {
			return nil, errOtherKey
		}
	}
	rows, present := c.db.readRows(ctx, query.among(keys...)), map[string][]cell{}
	for rows.NextRow() {
		row := make([]cell, len(now.columns))
		c.events.CopyRow(row, rows.Values())
		present[hashRow(key, row)] = row
	}
	_, err := rows.Close()
	if strings.HasPrefix(postgres.SQLState(err), dataException) {
		err = errOtherKey
	}
	return present, err
}

// correct adds the events that turn an inserted row into the present one.
func (c *comparison) correct(ctx context.Context, now *table, insert earlyInsert, present map[string][]cell) error {
	t, then := insert.table, insert.rowIn(now)
	key := hashRow(now.ownKey(), then)
	row := present[key]
	isGone := row == nil || core.Differ(now.Key, then, row)
	isUpdated := row != nil && (isGone || core.Differ(now.Fields, then, row))
	isRepeated := row != nil && c.noteKey(t.oid, key)
	if e, isEarly := c.at.Early[t.oid]; isEarly && !e.Differs && (isGone || isUpdated || isRepeated) {
		e.Differs = true
		c.at.setEarly(t.oid, &e)
	}
	if isGone && !c.options.Skips("d") {
		for i := range insert.row {
			if !t.columns[i].isIdentity && !slices.Contains(t.Key, i) {
				insert.row[i] = cell{Kind: core.NullCell}
			}
		}
		if err := c.events.AddDelete(ctx, c.task, &t.Table, insert.row, insert.source); err != nil {
			return err
		}
	}
	if isGone || !t.identifies(t.Fields) || !slices.EqualFunc(t.columns, now.columns, isSameColumn) {
		then = nil
	}
	if isUpdated && !c.options.Skips("u") {
		source := &connect.Struct{Schema: now.Source, Values: slices.Clone(insert.source.Values)}
		c.events.Add(&now.Table, "u", then, row, source)
	}
	return nil
}

func isSameColumn(a, b column) bool { return a.Name == b.Name && a.typeOID == b.typeOID }

func shortKey(oid uint32, key string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(key))
	return h.Sum64() + uint64(oid)
}

// noteKey remembers a compared key, and reports whether an earlier insert had it.
func (c *comparison) noteKey(oid uint32, key string) bool {
	if c.keys == nil {
		c.keys = map[uint64]bool{}
	}
	short := shortKey(oid, key)
	isKnown := c.keys[short]
	if len(c.keys) < earlyKeysMax {
		c.keys[short] = true
	}
	return isKnown
}

// addMoved adds an update for each early row whose key no insert had, as after a change of the key.
func (c *comparison) addMoved(ctx context.Context, r *stream, now *table, query rowQuery, e earlyTable) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	query = query.where(fmt.Sprintf("age(xmin) > age('%d'::xid)", e.Next))
	for _, id := range e.Running {
		query = query.where(fmt.Sprintf("xmin <> '%d'::xid", id))
	}
	source := r.sender.sourceValues(r.options.server.Database.Text, time.Now().Truncate(time.Microsecond),
		int64(e.Next))
	source[core.SourceSequence] = r.receiver.sequence(r.at.LSN)
	source[sourceLSN] = int64(r.at.LSN)
	key, row := now.ownKey(), make([]cell, len(now.columns))
	rows := r.db.readRows(ctx, query)
	for rows.NextRow() {
		r.events.CopyRow(row, rows.Values())
		if !c.keys[shortKey(now.oid, hashRow(key, row))] {
			r.events.Add(&now.Table, "u", nil, row, r.sender.newSource(now, &source))
		}
		if r.events.IsFull() {
			if err := r.sender.flush(ctx); err != nil {
				return err
			}
		}
	}
	_, err := rows.Close()
	return err
}
