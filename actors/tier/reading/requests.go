package reading

import (
	"errors"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/remote"
)

const (
	// rememberedMax bounds the positions of readers, and the damage that is known to be logged.
	rememberedMax = 4096
	// decodedFactor is about how many times its size a manifest or index needs when it is decoded.
	decodedFactor = 8
	// searchBytes is about what a search downloads: one block.
	searchBytes = 1 << 20
)

var errNotUploaded = errors.New("this node does not know an object with the offset yet")

// Answer has a *message.RemoteRead or *message.RemoteFound for the caller of Read or Search.
type Answer struct{ To, Message any }

// Damage is a range of a partition that cannot be read.
type Damage struct {
	Partition message.PartitionID
	Err       *remote.Damaged
}

// damage identifies a Damage, wherever a reader enters the range.
type damage struct {
	partition message.PartitionID
	object    string
	next      int64
}

type request struct {
	message.ReadRemote // a search has only Partition and Tier
	caller             any
	isSearch           bool
	// isAhead is set if the request only fills the cache, as far as ahead.
	isAhead bool
	ahead   window
	// isProbe is set if the request only looks for damage.
	isProbe bool
}

// Read answers with batches of one block.
func (m *Machine) Read(now time.Time, caller any, q *message.ReadRemote) {
	m.read(now, &request{ReadRemote: *q, caller: caller})
}

// Probe is Read for a node that looks for damage. The damage that it finds fails no later Read.
func (m *Machine) Probe(now time.Time, caller any, q *message.ReadRemote) {
	m.read(now, &request{ReadRemote: *q, caller: caller, isProbe: true})
}

func (m *Machine) read(now time.Time, r *request) {
	switch t := r.Tier.OrZero(); {
	case r.Offset >= t.End:
		m.fail(r, errNotUploaded)
	case r.Offset < t.Start:
		m.fail(r, logview.ErrOffsetOutOfRange)
	case r.Offset >= r.Limit:
		m.answer(r, &message.RemoteRead{})
	default:
		m.readTier(now, r)
	}
}

// Search answers with the record that a time asks for.
func (m *Machine) Search(now time.Time, caller any, q *message.SearchRemote) {
	r := &request{ReadRemote: message.ReadRemote{Partition: q.Partition, Tier: q.Tier}, caller: caller, isSearch: true}
	if !q.Tier.HasRecords() {
		m.answer(r, &message.RemoteFound{})
		return
	}
	m.need(now, r, m.manifestDownload(r), func(now time.Time, manifest any) {
		m.need(now, r, searchDownload(manifest.(*remote.Manifest), q), func(_ time.Time, value any) {
			found := value.(message.RemoteFound)
			m.answer(r, &found)
		})
	})
}

func (m *Machine) readTier(now time.Time, r *request) {
	m.need(now, r, m.manifestDownload(r), func(now time.Time, manifest any) {
		m.readManifest(now, r, manifest.(*remote.Manifest))
	})
}

func (m *Machine) readManifest(now time.Time, r *request, manifest *remote.Manifest) {
	switch e, err := manifest.Find(r.Offset); {
	case remote.IsDamaged(err):
		m.fail(r, err)
	case err != nil:
		m.fail(r, errNotUploaded)
	case e.IsPage():
		m.need(now, r, pageDownload(e), func(now time.Time, page any) { m.readManifest(now, r, page.(*remote.Manifest)) })
	default:
		m.need(now, r, indexDownload(e), func(now time.Time, index any) { m.readIndex(now, r, index.(*remote.Index)) })
	}
}

// readIndex keeps only what it needs of the index, which may leave the cache while r waits.
func (m *Machine) readIndex(now time.Time, r *request, x *remote.Index) {
	i := x.Find(r.Offset)
	if r.isAhead {
		m.readAhead(now, r, x, i, r.ahead)
		return
	}
	b := x.Blocks[i]
	ahead := m.streaks.window(now, position{r.Partition, r.Offset}, m.limit/blockMemory(b))
	part := &remote.Index{Aborted: x.AbortedTxns(r.Offset, b.Next)}
	m.need(now, r, blocksDownload([]remote.Block{b}), func(now time.Time, block any) { m.readBlock(now, r, block.(*logview.Memory), part) })
	m.readAhead(now, r, x, i+1, ahead)
}

// readAhead downloads the missing blocks of a window that begins at the block first. It continues
// in the next object, and no further.
func (m *Machine) readAhead(now time.Time, r *request, x *remote.Index, first int, w window) {
	ahead := &request{ReadRemote: r.ReadRemote, isAhead: true}
	limit, end := min(r.Limit, r.Tier.End), first+w.blocks
	// Blocks that a run has brought beyond the window are looked up too, which keeps them cached.
	for i := first; i < min(end+w.run, len(x.Blocks)) && x.Blocks[i].Base < limit; i++ {
		if m.hasBlock(now, x.Blocks[i]) || i >= end {
			continue
		}
		run := x.Blocks[i:min(i+w.run, len(x.Blocks))]
		if n := slices.IndexFunc(run, func(b remote.Block) bool { return m.hasBlock(now, b) }); n >= 0 {
			run = run[:n]
		}
		m.need(now, ahead, blocksDownload(slices.Clone(run)), func(time.Time, any) {})
	}
	if next := x.Blocks[len(x.Blocks)-1].Next; !r.isAhead && end > len(x.Blocks) && next < limit {
		further := &request{ReadRemote: r.ReadRemote, isAhead: true, ahead: window{end - len(x.Blocks), w.run}}
		further.Offset = next
		m.readTier(now, further)
	}
}

// hasBlock reports whether a block, or its error, is cached or on its way.
func (m *Machine) hasBlock(now time.Time, b remote.Block) bool {
	return m.downloads[blockKey(b)] != nil || m.cache.get(blockKey(b), now) != nil
}

// readBlock answers from one block.
func (m *Machine) readBlock(now time.Time, r *request, block *logview.Memory, x *remote.Index) {
	from := remote.Position(block.Bytes(), r.Offset)
	batches, first, next := remote.Cut(block.Bytes()[from:], r.Offset, r.Limit, r.MaxBytes, r.OneAtLeast)
	if len(batches) == 0 {
		m.answer(r, &message.RemoteRead{})
		return
	}
	if len(batches) < len(block.Bytes())/2 { // a small answer must not keep a whole block in memory
		block, from = remote.NewMemory(len(batches)), 0
		copy(block.Bytes(), batches)
	} else {
		block.Hold()
	}
	m.streaks.extend(now, position{r.Partition, r.Offset}, next)
	slice := logview.Slice{File: block, Position: int64(from), Bytes: len(batches), First: first, Next: next}
	m.answer(r, &message.RemoteRead{Slice: slice, Aborted: x.AbortedTxns(r.Offset, next)})
}

func (m *Machine) answer(r *request, answer any) {
	m.effects.Answers = append(m.effects.Answers, Answer{r.caller, answer})
}

func (m *Machine) fail(r *request, err error) {
	if r.isAhead {
		return
	}
	code := message.KafkaStorageError
	if d, is := errors.AsType[*remote.Damaged](err); is && !(m.IsOutdated && errors.Is(d.Err, logview.ErrNoObject)) {
		code = message.CorruptMessage
		m.report(r.Partition, d)
	} else if errors.Is(err, logview.ErrOffsetOutOfRange) {
		code = message.OffsetOutOfRange
	}
	if r.isSearch {
		m.answer(r, &message.RemoteFound{Code: code, Message: err.Error()})
		return
	}
	m.answer(r, &message.RemoteRead{Code: code, Message: err.Error()})
}

func (m *Machine) report(id message.PartitionID, d *remote.Damaged) {
	k := damage{id, d.Object, d.Next}
	if m.reported[k] {
		return
	}
	if len(m.reported) >= rememberedMax {
		clear(m.reported)
	}
	m.reported[k] = true
	m.effects.Damage = append(m.effects.Damage, Damage{id, d})
}

// Forget has a Damage reported again when a read meets it.
func (m *Machine) Forget(d Damage) { delete(m.reported, damage{d.Partition, d.Err.Object, d.Err.Next}) }

// decodedDownload returns the download of a manifest, page or index.
func decodedDownload[T interface{ MemoryBytes() int }](k kind, s logview.Section, read func(logview.Store) (T, error)) *Download {
	load := func(store logview.Store) ([]item, error) {
		value, err := read(store)
		if err != nil {
			return nil, err
		}
		return []item{{value: value, bytes: int64(value.MemoryBytes())}}, nil
	}
	return &Download{keys: []key{{kind: k, section: s}}, transfer: s.Length, memory: s.Length*decodedFactor + itemOverhead, load: load}
}

func (m *Machine) manifestDownload(r *request) *Download {
	t, historyEpoch := r.Tier, m.Image.HistoryEpoch(r.Partition)
	return decodedDownload(kindManifest, t.Manifest, func(s logview.Store) (*remote.Manifest, error) {
		return remote.SalvageManifest(s, t, historyEpoch, time.Time{})
	})
}

func pageDownload(e remote.Entry) *Download {
	return decodedDownload(kindPage, e.Section, func(s logview.Store) (*remote.Manifest, error) { return remote.ReadPage(s, e) })
}

func indexDownload(e remote.Entry) *Download {
	return decodedDownload(kindIndex, e.Section, func(s logview.Store) (*remote.Index, error) { return remote.ReadIndex(s, e) })
}

func blockKey(b remote.Block) key { return key{kind: kindBlock, section: b.Section} }

func blockMemory(b remote.Block) int64 { return int64(remote.MemoryBytes(int(b.Section.Length))) }

// blocksDownload returns the download of adjacent blocks.
func blocksDownload(blocks []remote.Block) *Download {
	d := &Download{transfer: remote.Span(blocks).Length}
	for _, b := range blocks {
		d.keys = append(d.keys, blockKey(b))
		d.memory += blockMemory(b) + itemOverhead
	}
	d.load = func(store logview.Store) (items []item, err error) {
		each, err := remote.ReadEachBlock(store, blocks)
		for i, block := range each {
			items = append(items, item{value: block, bytes: blockMemory(blocks[i])})
		}
		return items, err
	}
	return d
}

// searchDownload is a whole search, because that decompresses. Only its result is cached.
func searchDownload(manifest *remote.Manifest, q *message.SearchRemote) *Download {
	k := key{kind: kindSearch, section: q.Tier.Manifest, start: q.Tier.Start, millis: q.Millis, largest: q.Largest}
	load := func(store logview.Store) (_ []item, err error) {
		var found message.RemoteFound
		if k.largest {
			found.At, found.Found, err = manifest.MaxTimestamp(store, k.start)
		} else {
			found.At, found.Found, err = manifest.OffsetForTime(store, k.start, k.millis)
		}
		return []item{{value: found}}, err
	}
	size := min(q.Tier.Bytes, searchBytes)
	return &Download{keys: []key{k}, transfer: size, memory: size, load: load}
}
