package disk

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/streams/internal/state"
)

// database implements state.DB.
type database struct {
	*health
	pebble *pebble.DB
	guard  *guard
	writer *writer
	// release returns the overhead to the cache.
	release func()
	spare   spare
	// misses rises with each missing key and falls with each other one, from 0 to missesMax.
	misses atomic.Int32
}

const missesMax = 8

func (e *engine) openDatabase(path string, exists bool, share share) (*database, error) {
	if err := removeLogs(e.dir.fs, path); err != nil {
		return nil, err
	}
	h := newHealth()
	db := &database{health: h, guard: &guard{FS: e.dir.fs, health: h, closing: make(chan struct{})},
		writer: &writer{health: h, memtable: share.memtable, compacted: make(chan struct{}, 1), turn: make(chan struct{}, 1)}}
	options := &pebble.Options{
		FS:               db.guard,
		Logger:           h,
		Cache:            e.blocks,
		FileCache:        e.files,
		ErrorIfNotExists: exists,
		DisableWAL:       true,
		// Older formats pool channels, which cannot pass from one bubble of synctest to another.
		FormatMajorVersion:          pebble.FormatNewest,
		MemTableSize:                uint64(share.memtable),
		MemTableStopWritesThreshold: 1 << 10,
		L0StopWritesThreshold:       math.MaxInt32,
		// Each compaction of level 0 rewrites the base level, so it waits for four flushes.
		LBaseMaxBytes:         max(8*int64(share.memtable), 4<<20),
		L0CompactionThreshold: 8,
		// Open reads the whole manifest.
		MaxManifestFileSize: 1 << 20,
		EventListener: &pebble.EventListener{
			BackgroundError: func(err error) { _ = h.check(err) },
			DataCorruption:  func(info pebble.DataCorruptionInfo) { _ = h.check(fmt.Errorf("%s: %w", info.Path, info.Details)) },
			CompactionEnd:   func(pebble.CompactionInfo) { delay.Wake(db.writer.compacted) },
		},
	}
	// The other levels inherit these. With smaller blocks, the index of a large state would push the
	// filters out of the cache.
	options.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	options.Levels[0].BlockSize = 16 << 10
	options.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionFastest })
	options.Experimental.CompactionScheduler = newScheduler(h, e.compactions)
	var err error
	db.pebble, err = openPebble(path, options)
	if err != nil {
		return nil, h.check(err)
	}
	db.writer.db = db.pebble
	db.release = e.blocks.Reserve(share.overhead)
	if h.Err() != nil {
		return nil, db.Close()
	}
	return db, nil
}

// removeLogs deletes the empty logs that Pebble makes although it writes none. Its Open would flush
// after it has replayed one, and repeat that without end on a full disk.
func removeLogs(files vfs.FS, path string) error {
	names, err := files.List(path)
	for _, name := range names {
		if strings.HasSuffix(name, ".log") {
			err = cmp.Or(err, files.Remove(files.PathJoin(path, name)))
		}
	}
	if isMissing(err) {
		return nil
	}
	return err
}

// openPebble returns a panic over damaged files as an error.
func openPebble(path string, options *pebble.Options) (db *pebble.DB, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("opening %s: %v", path, cause)
		}
	}()
	return pebble.Open(path, options)
}

func (db *database) Get(key []byte) (value []byte, err error) {
	if err := db.Err(); err != nil {
		return nil, err
	}
	misses := db.misses.Load()
	if misses > missesMax/2 {
		value, err = db.getUnlikely(key)
	} else {
		value, err = db.getLikely(key)
	}
	if value == nil {
		db.misses.Store(min(misses+1, missesMax))
	} else if misses > 0 {
		db.misses.Store(misses - 1)
	}
	return value, db.check(err)
}

// getLikely stops at the first level that has the key, but uses no bloom filter of the last level.
func (db *database) getLikely(key []byte) ([]byte, error) {
	value, closer, err := db.pebble.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	value = append([]byte{}, value...)
	return value, closer.Close()
}

// getUnlikely looks at all levels, each with its bloom filter. So a missing key costs no read.
func (db *database) getUnlikely(key []byte) (value []byte, err error) {
	rows, err := db.spare.take(db.pebble, nil, nil)
	if err != nil {
		return nil, err
	}
	if rows.SeekPrefixGE(key) {
		value, err = rows.ValueAndErr()
		value = append([]byte{}, value...)
	}
	return value, cmp.Or(err, rows.end())
}

func (db *database) Iterate(from, to []byte, backward bool) (state.Iterator, error) {
	if err := db.Err(); err != nil {
		return nil, err
	}
	it := &iterator{health: db.health, backward: backward}
	if bytes.Compare(from, to) >= 0 {
		return it, nil
	}
	var err error
	it.rows, err = db.spare.take(db.pebble, from, to)
	if err != nil {
		return nil, db.check(err)
	}
	return it, nil
}

func (db *database) NewBatch() state.Batch { return &batch{db.pebble.NewBatch(), db} }

// Close flushes, and gives up a running compaction. It returns the database's failure.
func (db *database) Close() error {
	db.spare.drop()
	err := db.writer.close()
	close(db.guard.closing)
	_ = db.pebble.Close() // the guard refuses its last writes, which are those of an empty log
	db.release()
	return err
}

// iterator implements state.Iterator.
type iterator struct {
	health *health
	// rows is zero for an empty range.
	rows              lease
	backward, started bool
	value             []byte
}

func (it *iterator) Next() bool {
	if it.rows.Iterator == nil || !it.move() {
		return false
	}
	value, err := it.rows.ValueAndErr()
	it.value = value
	if value == nil {
		it.value = []byte{}
	}
	return it.health.check(err) == nil
}

func (it *iterator) move() bool {
	first := !it.started
	it.started = true
	switch {
	case first && it.backward:
		return it.rows.Last()
	case first:
		return it.rows.First()
	case it.backward:
		return it.rows.Prev()
	}
	return it.rows.Next()
}

func (it *iterator) Key() []byte   { return it.rows.Key() }
func (it *iterator) Value() []byte { return it.value }

func (it *iterator) Close() error {
	if it.rows.Iterator == nil {
		return nil
	}
	return it.health.check(it.rows.end())
}

// batch implements state.Batch. Writes to a Pebble batch without an index cannot fail.
type batch struct {
	writes *pebble.Batch
	db     *database
}

func (b *batch) Set(key, value []byte) { _ = b.writes.Set(key, value, nil) }
func (b *batch) Delete(key []byte)     { _ = b.writes.Delete(key, nil) }

func (b *batch) DeleteRange(from, to []byte) {
	if bytes.Compare(from, to) < 0 {
		_ = b.writes.DeleteRange(from, to, nil)
	}
}

func (b *batch) Commit() error {
	defer b.writes.Close()
	b.db.spare.drop() // it can hold the memtable that Pebble would use again
	defer b.db.spare.drop()
	return b.db.writer.commit(b.writes)
}
