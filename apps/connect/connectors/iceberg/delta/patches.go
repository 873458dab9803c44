package delta

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/keyindex"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/rows"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
)

// origin is the stored row that has the unchanged values of a patch.
type origin struct {
	key string
	at  keyindex.Place
}

// patch is a row that lacks unchanged values.
type patch struct {
	// values has the others, by the IDs of their columns.
	values map[int]any
	// from is nil if the patch needs no stored row.
	from *origin
}

// patches wait until the writer is sealed, so that each file is read once for all of them.
type patches struct {
	byKey map[string]*patch
	// moved is the row that the latest key change has deleted under movedKey. It outlasts a commit,
	// which can come between the delete and the create.
	moved    *patch
	movedKey string
	bytes    int
}

// find returns the current row of a key, or nil.
func (x *patches) find(k *keys, key []byte) (*patch, error) {
	if p := x.byKey[string(key)]; p != nil {
		return p, nil
	}
	at, has, err := k.newest(key)
	switch {
	case has:
		return &patch{from: &origin{string(key), at}}, nil
	case x.movedKey == string(key):
		return x.moved, err
	}
	return nil, err
}

func (x *patches) keepMoved(k *keys, key []byte) (err error) {
	x.moved, err = x.find(k, key)
	x.movedKey = string(key)
	return err
}

func (x *patches) remove(key []byte) {
	if len(x.byKey) > 0 {
		delete(x.byKey, string(key))
	}
}

func (x *patches) isEmpty() bool { return x.bytes == 0 && (x.moved == nil || x.moved.from == nil) }

func (x *patches) origins() map[string][]*origin {
	all := map[string][]*origin{}
	for _, p := range append(slices.Collect(maps.Values(x.byKey)), x.moved) {
		if p != nil && p.from != nil {
			all[p.from.key] = append(all[p.from.key], p.from)
		}
	}
	return all
}

// HasValues reports whether a patch can take values from the row of a key.
func (w *Writer) HasValues(key []byte) (bool, error) {
	p, err := w.patches.find(w.keys, key)
	return p != nil, err
}

// Patch is [Writer.Upsert] for a row whose rows.Unchanged values are those of oldKey's row.
// [Writer.HasValues] must be true for that.
func (w *Writer) Patch(key, oldKey []byte, row []any) error {
	const patchBytes = 400
	earlier, err := w.patches.find(w.keys, oldKey)
	if err != nil {
		return err
	}
	p := &patch{values: make(map[int]any, len(row)), from: earlier.from}
	maps.Copy(p.values, earlier.values)
	for i, value := range row {
		if _, isUnchanged := value.(rows.Unchanged); !isUnchanged {
			value, size := detach(value)
			p.values[w.schema.Fields[i].ID] = value
			w.patches.bytes += size
		}
	}
	if w.patches.byKey == nil {
		w.patches.byKey = map[string]*patch{}
	}
	w.patches.byKey[string(key)] = p
	w.patches.bytes += patchBytes + 2*len(key)
	return w.keys.delete(key)
}

// over returns a stored row, which can be nil, with the patch's values.
func (p *patch) over(schema *spec.Schema, stored []any) []any {
	row := make([]any, len(schema.Fields))
	copy(row, stored)
	for i, f := range schema.Fields {
		if value, has := p.values[f.ID]; has {
			row[i] = spec.Promote(f.Type, value)
		}
	}
	return row
}

// completePatches writes their rows. After an error it continues with those that are left.
func (w *Writer) completePatches(ctx context.Context) error {
	if err := w.completeMoved(ctx); err != nil {
		return err
	}
	wanted := map[uint32]map[int64][]string{}
	for key, p := range w.patches.byKey {
		if p.from == nil {
			if err := w.complete(ctx, key, nil); err != nil {
				return err
			}
			continue
		}
		at := p.from.at
		if wanted[at.File] == nil {
			wanted[at.File] = map[int64][]string{}
		}
		wanted[at.File][int64(at.Row)] = append(wanted[at.File][int64(at.Row)], key)
	}
	for number, byRow := range wanted {
		err := w.readRows(ctx, number, slices.Collect(maps.Keys(byRow)), func(position int64, row []any) (err error) {
			for i := 0; i < len(byRow[position]) && err == nil; i++ {
				err = w.complete(ctx, byRow[position][i], row)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	w.patches.byKey = nil
	w.patches.bytes = 0
	return nil
}

func (w *Writer) complete(ctx context.Context, key string, stored []any) error {
	before := w.files.bytes
	if err := w.Upsert(ctx, []byte(key), w.patches.byKey[key].over(w.schema, stored)); err != nil {
		return err
	}
	if step := w.options.BufferBytes / 2; w.files.bytes/step > before/step { // the values are long
		return w.files.storeAll(ctx)
	}
	return nil
}

func (w *Writer) completeMoved(ctx context.Context) error {
	p := w.patches.moved
	if p == nil || p.from == nil {
		return nil
	}
	return w.readRows(ctx, p.from.at.File, []int64{int64(p.from.at.Row)}, func(_ int64, row []any) error {
		w.patches.moved = &patch{values: map[int]any{}}
		for i, value := range p.over(w.schema, row) {
			w.patches.moved.values[w.schema.Fields[i].ID] = value
		}
		return nil
	})
}

func (w *Writer) readRows(ctx context.Context, number uint32, positions []int64, visit func(int64, []any) error) error {
	e := w.keys.files[number]
	if e == nil {
		return errors.New("another program has deleted a row whose unchanged values an update needs")
	}
	return w.table.ReadAt(ctx, &e.File, w.schema, positions, visit)
}
