package delta

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/datafile"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/keyindex"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/spec"
	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/table"
)

// keyColumns finds a key in the rows of one schema.
type keyColumns struct {
	types []spec.Type
	paths [][]int
}

func findKeyColumns(schema *spec.Schema, ids []int) (c keyColumns, err error) {
	for _, id := range ids {
		f, path := schema.Field(id)
		if f == nil {
			return c, errors.New("a column of its key was dropped")
		}
		c.types = append(c.types, f.Type)
		c.paths = append(c.paths, path)
	}
	return c, nil
}

func (c *keyColumns) appendKey(dst []byte, row []any) []byte {
	for i, path := range c.paths {
		dst = spec.AppendKey(dst, c.types[i], spec.ValueAt(row, path))
	}
	return dst
}

// keys knows the rows of each key in a snapshot, with the uncommitted changes on top of it.
type keys struct {
	table   *table.Table
	ids     []int
	columns keyColumns
	index   *keyindex.Index
	// snapshot is the one that is indexed, or zero.
	snapshot spec.Snapshot
	// files has the indexed data files by their numbers, of which fresh are not committed.
	files map[uint32]*spec.Entry
	fresh map[uint32]bool
	// deletes has the delete files that the index reflects. Others can have deleted indexed rows.
	deletes map[string]bool

	// touched has each key that has changed since the last commit, after its length.
	touched []byte
	// doomed has the rows that those changes replace. Those in files that are gone do not count.
	doomed []keyindex.Place
}

func newKeys(t *table.Table, ids []int, o Options) *keys {
	index := keyindex.New(keyindex.Options{Directories: o.Directories,
		MemoryBytes: max(o.BufferBytes/2/o.Tables, 1<<20)})
	return &keys{table: t, ids: ids, index: index, files: map[uint32]*spec.Entry{}, fresh: map[uint32]bool{},
		deletes: map[string]bool{}}
}

func (k *keys) bind(schema *spec.Schema) (err error) {
	k.columns, err = findKeyColumns(schema, k.ids)
	return err
}

// bytes includes what a commit needs for the doomed rows.
func (k *keys) bytes() int { return 2*len(k.touched) + 24*len(k.doomed) }

func (k *keys) addFile(e *spec.Entry) uint32 {
	number := k.index.NewFile()
	k.files[number] = e
	k.fresh[number] = true
	return number
}

func (k *keys) dropFile(number uint32) {
	k.index.DropFile(number)
	delete(k.files, number)
}

func (k *keys) touch(key []byte) {
	k.touched = append(binary.AppendUvarint(k.touched, uint64(len(key))), key...)
}

func (k *keys) replace(key []byte, at keyindex.Place) (err error) {
	k.touch(key)
	k.doomed, err = k.index.Swap(key, at, k.doomed)
	return err
}

func (k *keys) delete(key []byte) (err error) {
	k.touch(key)
	k.doomed, err = k.index.Delete(key, k.doomed)
	return err
}

// newest returns the latest row of a key.
func (k *keys) newest(key []byte) (at keyindex.Place, has bool, err error) {
	all, err := k.index.Get(key, nil)
	if err != nil || len(all) == 0 {
		return at, false, err
	}
	return all[0], true, nil
}

func (k *keys) clear() {
	for number := range k.files {
		k.dropFile(number)
	}
	k.committed(nil)
}

func (k *keys) committed(deletes []spec.DataFile) {
	for _, f := range deletes {
		k.deletes[f.Path] = true
	}
	clear(k.fresh)
	k.touched = nil
	k.doomed = nil
}

// follow forgets the files that have left the table, and indexes the new ones. So it makes no
// difference who has rewritten them. origins follow their rows.
func (k *keys) follow(ctx context.Context, origins map[string][]*origin) error {
	head := k.table.Snapshot()
	if k.snapshot.ID != 0 && table.IsUndone(k.table.Metadata(), head, k.snapshot.ID, k.snapshot.SequenceNumber) {
		return errors.New("it was rolled back")
	}
	if head == nil || head.ID == k.snapshot.ID {
		return nil
	}
	live, err := k.table.Files(ctx)
	if err != nil {
		return err
	}
	unknown, deletes := map[string]spec.Entry{}, map[string]bool{}
	for _, e := range live {
		if e.File.Content == spec.Data {
			unknown[e.File.Path] = e
		} else {
			deletes[e.File.Path] = k.deletes[e.File.Path] || len(k.files) == 0
		}
	}
	k.deletes = deletes
	for number, old := range k.files {
		if e, isLive := unknown[old.File.Path]; isLive {
			*old = e
			delete(unknown, e.File.Path)
		} else if !k.fresh[number] {
			k.dropFile(number)
		}
	}
	added := slices.SortedFunc(maps.Values(unknown), func(a, b spec.Entry) int {
		return cmp.Compare(a.SequenceNumber, b.SequenceNumber)
	})
	if err := k.indexFiles(ctx, added, origins); err != nil {
		return err
	}
	k.snapshot = *head
	return nil
}

// indexFiles adds all files or none. A row with a touched key is older than its change, and doomed.
func (k *keys) indexFiles(ctx context.Context, added []spec.Entry, origins map[string][]*origin) error {
	schema := k.table.Metadata().Schema().Select(k.ids...)
	columns, err := findKeyColumns(schema, k.ids)
	if err != nil || len(added) == 0 {
		return err
	}
	touched, numbers := k.touchedSet(), map[*spec.Entry]uint32{}
	for i, e := range added {
		if e.File.Records > math.MaxUint32 {
			return fmt.Errorf("%s has too many rows for the index of keys", e.File.Path)
		}
		numbers[&added[i]] = k.index.NewFile()
	}
	var key []byte
	err = k.table.ReadLive(ctx, added, schema, func(e *spec.Entry, position int64, row []any) error {
		key = columns.appendKey(key[:0], row)
		at := keyindex.Place{File: numbers[e], Row: uint32(position)}
		if _, isTouched := touched[string(key)]; !isTouched {
			return k.index.Add(key, at)
		}
		k.doomed = append(k.doomed, at)
		for _, o := range origins[string(key)] {
			if k.files[o.at.File] == nil {
				o.at = at
			}
		}
		return nil
	})
	for e, number := range numbers {
		k.files[number] = new(*e)
		if err != nil {
			k.dropFile(number)
		}
	}
	return err
}

func (k *keys) touchedSet() map[string]struct{} {
	set, all := map[string]struct{}{}, string(k.touched)
	for at := 0; at < len(all); {
		length, n := binary.Uvarint(k.touched[at:])
		at += n + int(length)
		set[all[at-int(length):at]] = struct{}{}
	}
	return set
}

// doomedRows returns them by file. It leaves out those that another program has deleted, since some
// readers count rows by subtracting the deletes.
func (k *keys) doomedRows(ctx context.Context) (map[uint32][]int64, error) {
	byFile := map[uint32][]int64{}
	for _, at := range k.doomed {
		if k.files[at.File] != nil {
			byFile[at.File] = append(byFile[at.File], int64(at.Row))
		}
	}
	if !slices.Contains(slices.Collect(maps.Values(k.deletes)), false) {
		return byFile, nil
	}
	var committed []spec.Entry
	for number := range byFile {
		if !k.fresh[number] {
			committed = append(committed, *k.files[number])
		}
	}
	deleted, err := k.table.Deleted(ctx, committed)
	for number, positions := range byFile {
		byFile[number] = slices.DeleteFunc(positions, deleted[k.files[number].File.Path].Has)
		if len(byFile[number]) == 0 {
			delete(byFile, number)
		}
	}
	return byFile, err
}

// writeDeletes stores a delete file for each partition with doomed rows.
func (k *keys) writeDeletes(ctx context.Context) (written []spec.DataFile, err error) {
	byFile, err := k.doomedRows(ctx)
	if err != nil {
		return nil, err
	}
	byPartition := map[string][]uint32{}
	for number := range byFile {
		key := k.files[number].File.PartitionKey()
		byPartition[key] = append(byPartition[key], number)
	}
	contents, properties := map[string][]byte{}, k.table.Properties()
	for _, numbers := range byPartition {
		positions := map[string][]int64{}
		for _, number := range numbers {
			positions[k.files[number].File.Path] = byFile[number]
		}
		var out bytes.Buffer
		f, err := datafile.WriteDeletes(&out, properties, positions)
		if err != nil {
			return nil, err
		}
		f = located(f, k.table.NewDataPath(""), &k.files[numbers[0]].File)
		contents[f.Path] = out.Bytes()
		written = append(written, f)
	}
	if err := upload(ctx, k.table.IO(), contents); err != nil {
		return nil, err
	}
	return written, nil
}
