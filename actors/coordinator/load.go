package coordinator

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
)

// loadProgress is how far the log has been replayed.
type loadProgress struct {
	// request is under way for the view, for news of the log or for a chunk; 0: none.
	request stage.RequestID
	// endOffset is the log end offset when this leader epoch was first seen; -1: not seen yet. An
	// earlier leader may have answered for everything below it, so the replay waits until it is
	// committed.
	endOffset int64
	// nextOffset is where the next chunk begins.
	nextOffset int64
	started    time.Time
	// repairSince is since when the damaged range at nextOffset could have been repaired; zero:
	// there is no damage.
	repairSince time.Time
}

const (
	watchTimeout  = 10 * time.Second
	reloadBackoff = 100 * time.Millisecond
	// repairTime is how long other replicas get to repair a damaged range before it is skipped. The
	// partition may first ask replicas that do not answer.
	repairTime           = 30 * time.Second
	chunkBytes           = 1 << 20
	chunkCost            = 2 * time.Millisecond
	decompressedBytesMax = 64 << 20 // of one batch's records
)

// continueLoad replays the next part of the log. It begins when everything that an earlier leader
// may have answered for is committed here.
func (k *Coordinator) continueLoad(c stage.Context) {
	if k.leaderEpoch < 0 {
		return
	}
	if k.phase != loading {
		k.load = loadProgress{endOffset: -1, started: c.Now()}
		k.phase = loading
	}
	view, _ := c.Published(k.partition(c)).(logview.View)
	if view == nil {
		k.watchLog(c, &message.WatchLog{HighWatermark: -1})
		return
	}
	b := view.Bounds()
	await := &message.WatchLog{HighWatermark: b.HighWatermark, LogStart: b.LogStart, LeaderEpoch: b.LeaderEpoch}
	if !b.IsLeader || b.LeaderEpoch != k.leaderEpoch {
		k.watchLog(c, await)
		return
	}
	if k.load.endOffset < 0 {
		img := nodeImage(c)
		if img == nil {
			k.retryLoad(c)
			return
		}
		k.load.endOffset = b.LogEnd
		k.load.nextOffset = b.LogStart
		k.machine = k.opts.New(brain.Env{Node: c.Self().Node, Partition: k.opts.ID, LeaderEpoch: k.leaderEpoch, NewUUID: k.uuidGenerator(c)})
		k.image = img
		k.machine.SetMetadata(img, img.Layers(c.Self().Node, k.opts.Static))
	}
	if b.HighWatermark < k.load.endOffset {
		k.watchLog(c, await)
		return
	}
	k.readLog(c, view)
}

func (k *Coordinator) partition(c stage.Context) message.Address {
	return message.PartitionAt(c.Self().Node, k.opts.ID)
}

func (k *Coordinator) watchLog(c stage.Context, m *message.WatchLog) {
	k.load.request = c.Ask(k.partition(c), m, watchTimeout)
}

// logChanged continues the load. After an error, such as a full disk, it waits first: the partition
// would refuse again at once.
func (k *Coordinator) logChanged(c stage.Context, m *message.LogChanged) {
	switch {
	case c.Answers() != k.load.request || k.phase != loading:
	case m.Code != message.OK:
		k.retryLoad(c)
	default:
		k.load.request = 0
		k.continueLoad(c)
	}
}

func (k *Coordinator) retryLoad(c stage.Context) {
	k.load = loadProgress{endOffset: -1, started: c.Now()}
	c.After(reloadBackoff, &reload{})
}

func (k *Coordinator) reload(c stage.Context) {
	if k.phase == loading && k.load.request == 0 {
		k.continueLoad(c)
	}
}

// uuidGenerator returns a generator of random UUIDs that draws from the actor's own random stream.
func (k *Coordinator) uuidGenerator(c stage.Context) func() message.TopicID {
	random := c.Rand()
	return func() (id message.TopicID) {
		for i := range id {
			id[i] = byte(random.Uint32())
		}
		id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80
		return id
	}
}

// chunk is a part of the log that has been read.
type chunk struct {
	records    []logRecord
	nextOffset int64
	err        error
}

// logRecord is a record with its offset, or a transaction marker.
type logRecord struct {
	offset int64
	brain.Record
	marker *brain.Marker // nil: it is a record
}

// readLog reads the next chunk. At the high watermark the load is finished.
func (k *Coordinator) readLog(c stage.Context, view logview.View) {
	b := view.Bounds()
	if k.load.nextOffset < b.LogStart {
		k.load.nextOffset = b.LogStart
	}
	if k.load.nextOffset >= b.HighWatermark {
		k.finishLoad(c)
		return
	}
	from, to := k.load.nextOffset, b.HighWatermark
	k.load.request = c.Offload(chunkCost, func() any { return readChunk(view, from, to) })
}

func readChunk(view logview.View, from, to int64) *chunk {
	s, err := view.Read(from, to, chunkBytes, true)
	if err != nil || s.Bytes == 0 {
		return &chunk{err: orNothingAt(err, from)}
	}
	bytes := make([]byte, s.Bytes)
	if n, err := s.File.ReadAt(bytes, s.Position); n < len(bytes) {
		return &chunk{err: err}
	}
	out := &chunk{nextOffset: s.Next}
	for len(bytes) > 0 {
		b, err := record.Check(bytes)
		if err != nil {
			return readBeforeDamage(view, s, from, err)
		}
		bytes = bytes[b.Size():]
		if err := out.addBatch(b, from); err != nil {
			return &chunk{err: err}
		}
	}
	return out
}

// readBeforeDamage reads the batches of a slice that precede its first damaged one. If there are
// none, the chunk's error is the damaged range.
func readBeforeDamage(view logview.View, s logview.Slice, from int64, cause error) *chunk {
	damaged, ok := errors.AsType[*logview.Damaged](logview.FindDamage(view, s))
	switch {
	case !ok:
		return &chunk{err: cause}
	case max(from, s.First) < damaged.First && damaged.First < s.Next:
		return readChunk(view, from, damaged.First)
	}
	return &chunk{err: damaged}
}

func orNothingAt(err error, from int64) error {
	if err == nil {
		err = fmt.Errorf("no records at offset %d", from)
	}
	return err
}

// addBatch appends the records and markers of a batch from an offset on.
func (k *chunk) addBatch(b record.Batch, from int64) error {
	var txn *brain.Txn
	if b.Attributes().Has(record.Transactional) {
		txn = &brain.Txn{ProducerID: b.ProducerID(), ProducerEpoch: b.ProducerEpoch()}
	}
	for r, err := range record.All(b, decompressedBytesMax) {
		if err != nil {
			return err
		}
		if at := b.BaseOffset() + int64(r.OffsetDelta); at >= from {
			one := logRecord{offset: at, Record: brain.Record{Key: r.Key, Value: r.Value, Txn: txn}}
			if b.Attributes().Has(record.Control) {
				one.marker = parseMarker(txn, r.Key)
				if one.marker == nil {
					continue
				}
			}
			k.records = append(k.records, one)
		}
	}
	return nil
}

// parseMarker reads a transaction marker from the key of a control record; nil for other control
// records.
func parseMarker(txn *brain.Txn, key []byte) *brain.Marker {
	if txn == nil || len(key) < 4 {
		return nil
	}
	switch binary.BigEndian.Uint16(key[2:]) {
	case 0:
		return &brain.Marker{Txn: *txn}
	case 1:
		return &brain.Marker{Txn: *txn, Commit: true}
	}
	return nil
}

// replayChunk applies a chunk of the log.
func (k *Coordinator) replayChunk(c stage.Context, m *chunk) {
	if c.Answers() != k.load.request || k.phase != loading {
		return
	}
	k.load.request = 0
	if m.err != nil {
		k.readFailed(c, m.err)
		return
	}
	for _, r := range m.records {
		if r.marker != nil {
			k.machine.ReplayMarker(c.Now(), *r.marker)
			continue
		}
		if err := k.machine.Replay(c.Now(), r.Record); err != nil {
			c.Log().Warn("coordinator: skipping an unreadable record of the log", "offset", r.offset, "err", err)
		}
	}
	k.load.nextOffset = m.nextOffset
	k.load.repairSince = time.Time{}
	k.continueLoad(c)
}

// readFailed tries again later. A damaged range is reported to the partition, which repairs it from
// another replica.
func (k *Coordinator) readFailed(c stage.Context, err error) {
	// A partition that stops withdraws its view and closes the files, also during a read.
	if !errors.Is(err, fs.ErrClosed) || c.Published(k.partition(c)) != nil {
		c.Log().Error("coordinator: the log cannot be read, retrying", "from", k.load.nextOffset, "err", err)
	}
	var damaged *logview.Damaged
	if errors.As(err, &damaged) {
		c.Send(k.partition(c), damaged)
		k.refreshMetadata(c)
		if _, p := k.image.Partition(k.opts.ID); p != nil {
			k.skipUnrepaired(c, damaged, p.Replicas, k.image.Alive)
		}
	}
	c.After(reloadBackoff, &reload{})
}

// skipUnrepaired moves the load past a damaged range if no repair is to be expected. While all
// other replicas are down it keeps waiting, since they probably have the records.
func (k *Coordinator) skipUnrepaired(c stage.Context, d *logview.Damaged, replicas []message.NodeID,
	isAlive func(message.NodeID) bool) {
	isSource := func(n message.NodeID) bool { return n != c.Self().Node && isAlive(n) }
	if k.load.repairSince.IsZero() || !slices.ContainsFunc(replicas, isSource) {
		k.load.repairSince = c.Now()
	}
	if len(replicas) > 1 && c.Now().Sub(k.load.repairSince) < repairTime {
		return
	}
	c.Log().Error("coordinator: skipping a damaged range that no replica has repaired", "err", d)
	if f, follows := k.machine.(brain.DamageFollower); follows {
		f.DamageSkipped(c.Now())
	}
	k.load.nextOffset = max(d.Next, k.load.nextOffset+1)
	k.load.repairSince = time.Time{}
}

func (k *Coordinator) finishLoad(c stage.Context) {
	k.refreshMetadata(c)
	out := k.machine.Loaded(c.Now())
	k.phase = active
	// the node logs the sum
	c.Log().Info("coordinators are ready", "count", 1, "keep", k.machine.Count(), "took", c.Now().Sub(k.load.started))
	k.load = loadProgress{}
	gone := k.removedTopics
	k.removedTopics = nil
	k.applyEffects(c, out)
	if len(gone) > 0 {
		k.applyEffects(c, k.machine.TopicsChanged(c.Now(), gone, nil))
	}
}
