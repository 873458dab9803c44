package registry

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/registry/catalog"
	"github.com/troupe-broker/troupe/actors/registry/catalogview"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/record"
)

// follower keeps the catalog. It reads the topic in rounds, each for the syncs that arrived before
// it began.
//
// A round ends, and the catalog is published, when one read has reached the end of the log that it
// saw. A catalog at an earlier offset may lack a record that compaction has removed for a later
// one.
type follower struct {
	static setting.Values
	// editor has the records before position. It is nil before the first read, and belongs to the
	// offloaded work while records are applied.
	editor   *catalog.Editor
	position message.SchemasPosition
	// catalog is that of the editor; nil if records were applied since it was made.
	catalog *catalog.Catalog
	// needsUpkeep: the catalog has upkeep that the leader was not asked for yet.
	needsUpkeep bool
	// skipsLogged counts the log lines about skipped records since the editor was made.
	skipsLogged int

	// request is what the round waits for; 0: there is no round.
	request stage.RequestID
	// leader is the node that request went to; message.NoNode: the controller.
	leader message.NodeID
	began  time.Time
	round  []waitingSync
	queued []waitingSync
	// failures counts the rounds that have failed in a row.
	failures int
	retry    stage.Timer
}

type waitingSync struct {
	from stage.Caller
	use  bool
	// deadline is when a failed round is no longer repeated for it.
	deadline time.Time
}

// retrySync is a message to self: the pause after a failed round is over.
type retrySync struct{}

const (
	controllerTimeout = 3 * time.Second
	readTimeout       = controllerTimeout + 2*time.Second
	applyCost         = 2 * time.Millisecond
	// decompressedBytesMax limits the records of one batch.
	decompressedBytesMax = 64 << 20
	skipsLoggedMax       = 20
)

func (f *follower) addSync(c stage.Context, m *message.SyncSchemas) {
	if c.Caller().Request != 0 || m.Use || len(f.queued) == 0 {
		f.queued = append(f.queued, waitingSync{c.Caller(), m.Use, c.Now().Add(m.Patience)})
	}
	f.beginRound(c)
}

func (f *follower) beginRound(c stage.Context) {
	if f.request != 0 || len(f.queued) == 0 {
		return
	}
	f.retry.Stop()
	f.round = f.queued
	f.queued = nil
	f.began = c.Now()
	img := imageOf(c)
	t := img.Topic(message.SchemasTopic)
	switch p := checkTopic(t); {
	case !hasJoined(c, img):
		f.failRound(c, notJoined)
	case t == nil && !f.usesTopic():
		f.askController(c, &message.ReadBarrier{}) // the image may be behind
	case p.Code != message.OK:
		f.failRound(c, p)
	case f.usesTopic() && !isInUse(img):
		f.askController(c, useTopic(img, img.Layers(c.Self().Node, f.static)))
	default:
		f.readNext(c)
	}
}

func (f *follower) usesTopic() bool {
	return slices.ContainsFunc(f.round, func(s waitingSync) bool { return s.use })
}

func (f *follower) askController(c stage.Context, request any) {
	f.leader = message.NoNode
	f.request = c.Ask(message.ControllerAt(c.Self().Node), request, controllerTimeout)
}

func (f *follower) readNext(c stage.Context) {
	t, p := findLeader(imageOf(c))
	if t == nil {
		f.failRound(c, p)
		return
	}
	f.leader = t.Partitions[0].Leader
	f.request = c.Ask(message.RegistryAt(f.leader), &message.ReadSchemas{From: f.position}, readTimeout)
}

func (f *follower) receiveAnswer(c stage.Context) {
	f.request = 0
	switch m := c.Message().(type) {
	case *message.ReadBarrierReached:
		f.imageConfirmed(c)
	case *message.TopicsCreated:
		f.topicPrepared(c, m.Results[0].Problem)
	case *message.Results:
		f.topicPrepared(c, m.Problems[0])
	case *message.SchemasRead:
		f.applyChunk(c, m)
	case *appliedChunk:
		f.chunkApplied(c, m)
	default:
		if f.leader == message.NoNode {
			f.failRound(c, noQuorum)
		} else {
			f.failRound(c, noAnswerFrom(f.leader))
		}
	}
}

// imageConfirmed takes a topic that is still missing as empty.
func (f *follower) imageConfirmed(c stage.Context) {
	img := imageOf(c)
	if !hasJoined(c, img) {
		f.failRound(c, notJoined)
		return
	}
	if img.Topic(message.SchemasTopic) != nil {
		f.readNext(c)
		return
	}
	if f.editor == nil || f.position != (message.SchemasPosition{}) {
		f.emptyCatalog()
	}
	f.finishRound(c)
}

func (f *follower) topicPrepared(c stage.Context, p message.Problem) {
	if p.Code != message.OK && p.Code != message.TopicAlreadyExists {
		f.failRound(c, problemf(p.Code, "the topic _schemas cannot be set up: %s", p.Message))
	} else if !isInUse(imageOf(c)) {
		f.failRound(c, problemf(message.LeaderNotAvailable, "the topic _schemas is not set up yet"))
	} else {
		f.readNext(c)
	}
}

func (f *follower) emptyCatalog() {
	f.editor = catalog.Empty().Edit()
	f.position = message.SchemasPosition{}
	f.catalog = nil
	f.needsUpkeep = false
	f.skipsLogged = 0
}

// appliedChunk is the result of applying a read.
type appliedChunk struct {
	read *message.SchemasRead
	// skipped has the first of the records that were skipped.
	skipped     []skippedRecord
	needsUpkeep bool
}

type skippedRecord struct {
	offset int64
	err    error
}

func (f *follower) applyChunk(c stage.Context, m *message.SchemasRead) {
	if m.Code != message.OK {
		f.failRound(c, m.Problem)
		return
	}
	if m.Restart && f.position.Offset > 0 {
		c.Log().Info("schema registry: reading the topic again, because its log no longer continues the catalog", "offset", f.position.Offset)
	}
	if m.Restart || f.editor == nil {
		f.emptyCatalog()
	}
	if len(m.Batches) == 0 && !m.Lost {
		f.continueRound(c, m)
		return
	}
	editor, from := f.editor, f.position.Offset
	f.catalog = nil
	f.request = c.Offload(applyCost, func() any { return applyBatches(editor, m, from) })
}

// applyBatches applies the records of a read from an offset on. An unreadable batch and a damaged
// range each count as one skipped record.
func applyBatches(e *catalog.Editor, m *message.SchemasRead, from int64) *appliedChunk {
	out := &appliedChunk{read: m}
	skip := func(offset int64, err error) {
		if len(out.skipped) < skipsLoggedMax {
			out.skipped = append(out.skipped, skippedRecord{offset, err})
		}
	}
	for rest := record.Batch(m.Batches); len(rest) > 0; rest = rest[rest.Size():] {
		b := rest[:rest.Size()]
		for r, err := range record.All(b, decompressedBytesMax) {
			offset := b.BaseOffset() + int64(r.OffsetDelta)
			if err != nil {
				e.SkipDamage()
			} else if offset >= from {
				err = e.Apply(catalog.Record{Key: r.Key, Value: r.Value}, offset, r.Timestamp)
			}
			if err != nil {
				skip(offset, err)
			}
		}
	}
	if m.Lost {
		e.SkipDamage()
	}
	out.needsUpkeep = m.Next.Offset >= m.End && len(e.Catalog().Upkeep()) > 0
	return out
}

func (f *follower) chunkApplied(c stage.Context, m *appliedChunk) {
	for _, s := range m.skipped[:min(len(m.skipped), skipsLoggedMax-f.skipsLogged)] {
		f.skipsLogged++
		c.Log().Warn("schema registry: skipping a record of _schemas", "offset", s.offset, "err", s.err)
	}
	f.needsUpkeep = m.needsUpkeep
	f.continueRound(c, m.read)
}

func (f *follower) continueRound(c stage.Context, m *message.SchemasRead) {
	f.position = m.Next
	if m.Next.Offset < m.End {
		f.readNext(c)
		return
	}
	if f.needsUpkeep && f.usesTopic() && mirrorOf(imageOf(c)) == "" {
		f.needsUpkeep = false
		c.Send(c.Self(), &message.SubmitSchemaChange{Repeatable: true})
	}
	f.finishRound(c)
}

func (f *follower) finishRound(c stage.Context) {
	if f.catalog == nil {
		f.catalog = f.editor.Catalog()
	}
	c.Publish(&catalogview.View{Catalog: f.catalog, Partition: message.PartitionID{Topic: f.position.Topic}, Offset: f.position.Offset,
		LeaderEpoch: f.position.LeaderEpoch, Confirmed: f.began, InUse: isInUse(imageOf(c))})
	for _, s := range f.round {
		c.Answer(s.from, &message.SchemasSynced{})
	}
	f.round = nil
	f.failures = 0
	f.beginRound(c)
}

// failRound answers the syncs whose patience is over. The others wait for the next round.
func (f *follower) failRound(c stage.Context, p message.Problem) {
	waiting := slices.Concat(f.round, f.queued)
	f.round = nil
	f.queued = nil
	for _, s := range waiting {
		if c.Now().Before(s.deadline) && !isLasting(p) {
			f.queued = append(f.queued, s)
		} else {
			c.Answer(s.from, &message.SchemasSynced{Problem: p})
		}
	}
	if len(f.queued) > 0 {
		f.retry = c.After(backoff(f.failures), &retrySync{})
		f.failures++
	}
}
