package kafka

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/transport/kafka/session"
)

// fetchState is what a connection keeps from one fetch to the next: its session, whether or not the
// client may continue it, and its watches on logs. A partition has at most one watch, however many
// fetches there are.
type fetchState struct {
	session    *session.Session
	parked     *fetch // waits in place of Kafka's fetch purgatory, for data or for a partition to open
	fetches    uint64
	watches    map[message.PartitionID]*logWatch
	remote     []*remoteRead
	pace       pacedReader
	rules      image.ACLVersion     // of the last fetch
	groups     *access.Groups       // the client's at the last fetch
	lastDamage string               // the last damage that was logged
	examined   []*session.Partition // buffer for the next fetch
	toName     []*session.Partition // buffer for the next fetch

	// keptBytes is what the session counts in the node's share.
	keptBytes   int64
	rereadTimer stage.Timer

	// readsFollowers is set once the client has read a partition that this node follows.
	readsFollowers bool
	// checkedIndex is that of the last image in which these replicas were not behind.
	checkedIndex int64
}

// logWatch is a WatchLog request without an answer.
type logWatch struct {
	k         *connection
	id        message.PartitionID
	partition *session.Partition // to be read again when the log changes
	opening   *fetch             // a fetch that waits for the partition to have a view at all
}

// watchTimeout is how long a watch lasts before it is renewed.
const watchTimeout = time.Hour

// watchLog asks a partition to answer when its log has moved beyond the bounds.
func (k *connection) watchLog(c stage.Context, p *session.Partition, b logview.Bounds) *logWatch {
	id := p.Metadata.ID
	if a := k.fetchState.watches[id]; a != nil {
		a.partition = p
		return a
	}
	a := &logWatch{k: k, id: id, partition: p}
	if k.fetchState.watches == nil {
		k.fetchState.watches = map[message.PartitionID]*logWatch{}
	}
	k.fetchState.watches[id] = a
	news := &message.WatchLog{HighWatermark: b.HighWatermark, LogStart: b.LogStart, LeaderEpoch: b.LeaderEpoch}
	k.onAnswer(c.Ask(message.PartitionAt(k.opts.Node, id), news, watchTimeout), a, 0)
	return a
}

// handleAnswer puts the partition back into the session's queue, and has the parked fetch read it.
func (a *logWatch) handleAnswer(c stage.Context, _ int, answer any) {
	delete(a.k.fetchState.watches, a.id)
	f := a.k.fetchState.parked
	if a.opening != nil && a.opening == f {
		f.opening--
	}
	if a.partition.Stale() {
		return
	}
	a.partition.WatchError = watchError(answer)
	a.k.fetchState.session.Enqueue(a.partition)
	if f != nil {
		f.logChanged(c, a.partition)
	}
}

// watchError returns the error in the answer to a watch.
func watchError(answer any) message.Code {
	switch m := answer.(type) {
	case *message.LogChanged:
		return m.Code
	case *stage.Down:
		return message.KafkaStorageError
	}
	return message.OK
}

// recheckAccess has the next fetch read all partitions of the session if ACLs or the client's
// groups have changed since the last one. Partitions without new records may be among those that
// the client may no longer read.
func (k *connection) recheckAccess(img *image.Image) {
	rd := &k.fetchState
	if k.opts.policy == nil || (rd.rules == img.ACLVersion() && rd.groups == k.groups) {
		return
	}
	rd.rules = img.ACLVersion()
	rd.groups = k.groups
	for p := range rd.session.All {
		p.Metadata.Image = nil // its code has the old decision
		rd.session.Enqueue(p)
	}
}

func (rd *fetchState) fetchTimedOut(c stage.Context, m *fetchTimeout) {
	if rd.parked == m.fetch {
		m.fetch.timedOut(c)
	}
}

// evicted ends the session for the client. The partitions that the session knows stay.
func (rd *fetchState) evicted(m *SessionEvicted) {
	if rd.session != nil && rd.session.ID == m.ID {
		rd.session.ID = 0
	}
}

// close withdraws every watch, in a deterministic order, and returns the session's slot.
func (rd *fetchState) close(c stage.Context, sessions *Sessions) {
	ids := make([]message.PartitionID, 0, len(rd.watches))
	for id := range rd.watches {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b message.PartitionID) int {
		return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Index, b.Index))
	})
	for _, id := range ids {
		c.Send(message.PartitionAt(c.Self().Node, id), &message.UnwatchLog{})
	}
	if rd.session != nil && rd.session.ID != 0 {
		sessions.release(rd.session.ID)
	}
	sessions.resize(rd.keptBytes, 0)
	rd.rereadTimer.Stop()
	if rd.parked != nil {
		rd.parked.timer.Stop()
		rd.parked.remoteTimer.Stop()
	}
	rd.dropRemote(func(*remoteRead) bool { return true })
	*rd = fetchState{}
}
