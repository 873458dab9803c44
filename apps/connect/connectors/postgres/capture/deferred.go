package capture

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// uniqueness is when no two rows have the same key.
type uniqueness int

const (
	uniqueNever uniqueness = iota
	uniqueAtCommit
	uniqueAlways
)

// readUniqueness returns what the indexes of a table ensure for its key.
func (d *database) readUniqueness(ctx context.Context, t *table) (u uniqueness, err error) {
	if t.Key == nil || slices.Equal(t.Key, t.ordered(func(c *column) int { return c.identity })) {
		return uniqueAlways, nil
	}
	var names []string
	for _, i := range t.Key {
		names = append(names, t.columns[i].Name)
	}
	err = d.scan(ctx, `SELECT coalesce(max(1 + indimmediate::int), 0) FROM pg_index
		WHERE indrelid = $1 AND indisunique AND indisvalid AND indpred IS NULL AND (indkey::int2[])[:indnkeyatts - 1]
			<@ ARRAY(SELECT attnum FROM pg_attribute WHERE attrelid = $1 AND attname::text = ANY ($2))`, []any{t.oid, names}, &u)
	return u, err
}

// holder is who has a deferrable key after a row has left it.
type holder int

const (
	holderNone holder = iota
	// holderLatest is the row of the key's latest event, which a delete would remove from copies.
	holderLatest
	holderUnknown
)

// claimsMax bounds the keys that are remembered of one transaction.
const claimsMax = 1 << 18

// claims has the deferrable keys that rows have taken in a transaction, by their hash.
type claims struct {
	seed   maphash.Seed
	latest map[uint64]claim
}

// claim is the row of a key's latest event. It is zero if that row has left.
type claim struct {
	table *table
	row   uint64
}

// note follows a change, and returns who has the old row's key after it. Either row can be nil.
func (c *claims) note(t *table, before, after []cell) (h holder) {
	if t.uniqueness != uniqueAtCommit {
		return holderNone
	}
	if c.latest == nil {
		*c = claims{maphash.MakeSeed(), map[uint64]claim{}}
	}
	isFull := len(c.latest) >= claimsMax
	if before != nil {
		key, row := c.hash(t, before)
		switch latest, isClaimed := c.latest[key]; {
		case latest.table == t && latest.row != row:
			h = holderLatest
		case isClaimed:
			h = holderUnknown
			c.latest[key] = claim{}
		case isFull:
			h = holderUnknown
		}
	}
	if after != nil {
		key, row := c.hash(t, after)
		if _, isClaimed := c.latest[key]; isClaimed || !isFull {
			c.latest[key] = claim{t, row}
		}
	}
	return h
}

func (c *claims) hash(t *table, cells []cell) (key, row uint64) {
	type link struct {
		sum  uint64
		cell cell
	}
	key = uint64(t.oid)
	for _, i := range t.Key {
		key = maphash.Comparable(c.seed, link{key, cells[i]})
	}
	for i := range cells {
		if t.columns[i].isIdentity {
			row = maphash.Comparable(c.seed, link{row, cells[i]})
		}
	}
	return key, row
}

// keepClaims hands the transaction's claims over to a table that has been described again. The
// server does that at any time, as when it resets its caches. Only an altered column can have
// changed the claimed rows. Its version is then the transaction's, or a later one.
func (r *stream) keepClaims(ctx context.Context, old, t *table) error {
	latest := r.transaction.claims.latest
	if old == nil || old.uniqueness != uniqueAtCommit || latest == nil || len(old.columns) != len(t.columns) {
		return nil
	}
	if err := r.db.awaitVisible(ctx, r.transaction); err != nil {
		return err
	}
	var isAltered bool
	err := r.db.scan(ctx, `SELECT EXISTS (SELECT FROM pg_attribute
		WHERE attrelid = $1 AND age(xmin) <= age($2::int8::text::xid))`, []any{t.oid, r.transaction.id}, &isAltered)
	if isAltered || err != nil {
		return err
	}
	for key, c := range latest {
		if c.table == old {
			latest[key] = claim{t, c.row}
		}
	}
	return nil
}

// release adds the events for a key that a row has left. If another row may still have it, that is
// read as it is now: its later changes follow in the stream.
func (r *stream) release(ctx context.Context, t *table, old []cell, h holder, source *connect.Struct) error {
	if h == holderLatest && !r.options.Skips("c") && !r.options.Skips("u") {
		return nil
	}
	if err := r.events.AddDelete(ctx, r.task, &t.Table, old, source); err != nil || h == holderNone ||
		r.options.Skips("c") {
		return err
	}
	values, err := r.lookUp(ctx, t, t.Key, old)
	if err != nil {
		return fmt.Errorf("a row of %s, whose key is deferrable, cannot be read: %w", t, err)
	}
	if values != nil {
		row := make([]cell, len(t.columns))
		r.events.CopyRow(row, values)
		r.events.Add(&t.Table, "c", nil, row, source)
	}
	return nil
}

// replay notes the claims of a change that is in the topics already.
func (r *stream) replay(ctx context.Context, c *change) error {
	if c.kind == 'T' {
		return nil
	}
	t, err := r.table(ctx, c.table)
	if t != nil {
		t.widen(c)
		r.transaction.claims.note(t, c.before, c.after)
	}
	return err
}
