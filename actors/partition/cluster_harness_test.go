package partition

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/budget"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/disk"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/restart"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/persistence/bufpool"
	"github.com/troupe-broker/troupe/persistence/logview"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// cluster is one partition on several nodes. Each node has the real disk actor. The transport and
// the controller are fakes: the controller elects from the ISR, grants a leader's proposal if the
// leader knows the newest epochs, and fences nodes that are down.
type cluster struct {
	t          *testing.T
	seed       uint64
	r          *rand.Rand
	world      *stage.Scheduler
	nodes      []*member // node n is at n-1
	leadership message.Leadership

	// metadata has further records for the image of each node.
	metadata []message.MetadataRecord
	// restarted, if set, has the ledgers of the nodes that start from now on, as after a restart.
	restarted *restart.Node
	// rests is the option of that name.
	rests bool
	// delay is how long a message takes from one node to another.
	delay time.Duration
	// fetchBytes and memoryBytes are the options of the nodes that start from now on.
	fetchBytes  int32
	memoryBytes int64
	// drop, if set, sees every message between nodes, and returns whether it is lost unnoticed.
	drop func(stage.Envelope) bool
	// lagMax is replica.lag.time.max.ms for the nodes that start from now on.
	lagMax time.Duration
	// groupHold answers ReadGroupHold; nil: nothing does.
	groupHold *message.GroupHoldRead
	// noController is set while the metadata quorum has no leader.
	noController bool
	// rate limits throttled replication in bytes a second; 0: no limit.
	rate [message.QuotaTypes]int64
	// budgets are the replication quotas of each node.
	budgets map[message.NodeID]*[message.QuotaTypes]budget.TokenBucket
	// next is the producer's next sequence, and pending the batch that is not acknowledged yet.
	next    int32
	pending *pending
	// tries counts the attempts to append pending.
	tries int
	// acked has the acknowledged batches by base offset.
	acked map[int64]pending
	// refused counts the refused appends by their code.
	refused map[message.Code]int
	// reports counts the fetches that only report a sync.
	reports int
	// lowerWatermark, if set, handles these requests in place of the broker actor.
	lowerWatermark func(stage.Context, *message.LowerWatermark)
}

type member struct {
	id     message.NodeID
	stage  *stage.Simulated
	files  *vfs.MemoryFS
	cached vfs.FS
	ledger *bufpool.Ledger
	lives  uint64
	down   bool
	// dormant: the broker leaves out leadership records that have this node in the ISR.
	dormant bool
	cut     bool // disconnected: no message is sent or received
}

func newCluster(t *testing.T, seed uint64, nodes int, change ...func(o *message.Leadership)) *cluster {
	return newClusterWith(t, seed, nodes, func(w *cluster) {
		for _, f := range change {
			f(&w.leadership)
		}
	})
}

// newClusterWith lets a test change the cluster before its nodes start.
func newClusterWith(t *testing.T, seed uint64, nodes int, change func(w *cluster)) *cluster {
	w := &cluster{t: t, seed: seed, r: rand.New(rand.NewPCG(seed, 4)), world: stage.NewScheduler(seed, noon), acked: map[int64]pending{}, refused: map[message.Code]int{}, budgets: map[message.NodeID]*[message.QuotaTypes]budget.TokenBucket{}, leadership: *testLeadership()}
	w.lagMax = time.Second
	w.delay = 200 * time.Microsecond
	w.fetchBytes = 512
	w.leadership.Replicas = nil
	w.leadership.ISR = nil
	for n := range message.NodeID(nodes) {
		w.nodes = append(w.nodes, &member{id: n + 1, files: vfs.Memory(vfs.MemoryOptions{})})
		w.leadership.Replicas = append(w.leadership.Replicas, n+1)
	}
	w.leadership.ISR = slices.Clone(w.leadership.Replicas)
	w.leadership.Config.SegmentBytes = 1 << 10
	w.leadership.Config.MinInsyncReplicas = 1
	change(w)
	for _, m := range w.nodes {
		w.startNode(m)
	}
	return w
}

// testTransport connects a node to the others.
type testTransport struct {
	*cluster
	from *member
	life uint64
}

// Send delivers a message, encoded and decoded again, if both ends are up. Otherwise the sender
// gets a PeerDown.
func (r testTransport) Send(l stage.Envelope) {
	if _, ok := l.Message.(*message.ReplicaFetch); ok && l.Request == 0 {
		r.reports++
	}
	if r.drop != nil && r.drop(l) {
		return
	}
	if l.Message != nil {
		b, err := message.AppendWireMessage(bufpool.Get(4096), l.Message)
		if m, ok := l.Message.(*message.ReplicaFetched); ok {
			clear(m.PooledBuffer) // the sender must not use it any more
		}
		if err == nil {
			l.Message, err = message.DecodeWireMessage(b)
		}
		if err != nil {
			r.t.Fatal(err)
		}
		if m, ok := l.Message.(*message.ReplicaFetched); ok {
			m.PooledBuffer = b
		}
	}
	to := r.nodes[l.To.Node-1]
	life := to.lives
	r.world.After(r.delay, func() {
		switch {
		case r.from.lives != r.life || r.from.down:
		case to.down || to.cut || r.from.cut || to.lives != life:
			r.from.stage.PeerDown(to.id)
		default:
			to.stage.Receive(l)
		}
	})
}

// startNode starts a node with what is on its disk.
func (w *cluster) startNode(m *member) {
	m.lives++
	m.down = false
	m.ledger = new(bufpool.Ledger)
	w.budgets[m.id] = &[message.QuotaTypes]budget.TokenBucket{}
	m.cached = vfs.Cached(m.files, 4)
	options := stage.Options{Node: m.id, FS: m.cached, Transport: testTransport{w, m, m.lives}}
	m.stage = stage.NewSimulated(w.world, options, m.lives)
	m.stage.Spawn(message.DiskAt(m.id), disk.New(disk.Options{FileBytes: 1 << 15, GrowBytes: 1 << 12, Parallel: 1, CheckpointInterval: 20 * time.Millisecond}))
	m.stage.Spawn(message.BrokerAt(m.id), func() stage.Actor { return &fakeBroker{w} })
	if w.rests {
		w.world.RunFor(time.Millisecond)
	}
	leadership := w.copyLeadership()
	leadership.FromDisk = leadership.FromDisk || w.restarted != nil
	m.stage.Spawn(message.PartitionAt(m.id, here), New(Options{ID: here, Leadership: leadership, LagMax: w.lagMax,
		FetchMaxBytes: w.fetchBytes, MemoryBytes: w.memoryBytes, Ledger: m.ledger, Rests: w.rests,
		Restart: w.restarted}))
}

// fakeBroker forwards to the fake controller, and has the node's quota for throttled replication.
type fakeBroker struct{ w *cluster }

func (k *fakeBroker) Receive(c stage.Context) {
	b := k.w.budgets[c.Self().Node]
	switch m := c.Message().(type) {
	case *stage.Started:
		c.Publish(imageAt(k.w.t, k.w.metadata...))
	case *message.AlterPartition:
		c.Answer(c.Caller(), &message.PartitionsAltered{Codes: []message.Code{k.w.alter(m)}})
	case *message.ReplicaDormant:
		k.w.nodes[c.Self().Node-1].dormant = true
	case *message.WakeReplica:
		k.w.nodes[c.Self().Node-1].dormant = false
		c.Send(c.Caller().Address, k.w.copyLeadership())
		c.Answer(c.Caller(), &message.ReplicaWoken{})
	case *message.AcquireQuota:
		bytes, wait := b[m.Type].Acquire(int64(m.MaxBytes), cmp.Or(k.w.rate[m.Type], budget.Unlimited), c.Now())
		c.Answer(c.Caller(), &message.QuotaGranted{Type: m.Type, Bytes: int32(bytes), RetryAfter: wait})
	case *message.LowerWatermark:
		if k.w.lowerWatermark == nil {
			c.Answer(c.Caller(), &message.WatermarkLowered{})
		} else {
			k.w.lowerWatermark(c, m)
		}
	case *message.ReadGroupHold:
		if k.w.groupHold != nil {
			c.Answer(c.Caller(), k.w.groupHold)
		}
	case *message.ReturnQuota:
		b[m.Type].Adjust(m.ExcessBytes)
	}
}

// imageAt returns metadata with the partition as it was created.
func imageAt(t testing.TB, more ...message.MetadataRecord) *image.Image {
	records := []message.MetadataRecord{&message.TopicRecord{Name: "t", ID: here.Topic}}
	for i := range here.Index + 1 {
		records = append(records, &message.PartitionRecord{Partition: message.PartitionID{Topic: here.Topic, Index: i},
			Replicas: []message.NodeID{1}, ISR: []message.NodeID{1}, Leader: 1})
	}
	img, _, err := image.Empty().Apply(1, append(records, more...)...)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func (w *cluster) alter(m *message.AlterPartition) message.Code {
	n, fenced := m.Partitions[0], func(n message.NodeID) bool { return w.nodes[n-1].down || w.nodes[n-1].cut }
	switch {
	case w.noController || fenced(m.Node):
		return message.NotController
	case n.LeaderEpoch != w.leadership.LeaderEpoch:
		return message.FencedLeaderEpoch
	case n.PartitionEpoch != w.leadership.PartitionEpoch:
		return message.InvalidUpdateVersion
	case slices.ContainsFunc(n.ISR, fenced):
		return message.IneligibleReplica
	}
	w.leadership.ISR = slices.Clone(n.ISR)
	w.elect()
	w.sendLeadership()
	return message.OK
}

// copyLeadership returns a copy of the present leadership record.
func (w *cluster) copyLeadership() *message.Leadership {
	o := w.leadership
	o.ISR = slices.Clone(o.ISR)
	return &o
}

// sendLeadership sends the new leadership record to every connected node, with random delays.
func (w *cluster) sendLeadership() {
	w.leadership.PartitionEpoch++
	for _, m := range w.nodes {
		w.sendLeadershipTo(m, time.Duration(w.r.IntN(2000))*time.Microsecond)
	}
}

func (w *cluster) sendLeadershipTo(m *member, in time.Duration) {
	o, life := w.copyLeadership(), m.lives
	w.world.After(in, func() {
		if m.lives == life && !m.down && !m.cut && !(m.dormant && slices.Contains(o.ISR, m.id)) {
			m.stage.Send(message.PartitionAt(m.id, here), o)
		}
	})
}

// fence removes unreachable nodes from the ISR, except for the last one, and elects another leader
// if necessary.
func (w *cluster) fence() {
	gone := func(n message.NodeID) bool { return w.nodes[n-1].down || w.nodes[n-1].cut }
	left := slices.DeleteFunc(slices.Clone(w.leadership.ISR), gone)
	if len(left) == 0 {
		return
	}
	changed := len(left) != len(w.leadership.ISR)
	w.leadership.ISR = left
	if w.elect() || changed {
		w.sendLeadership()
	}
}

// elect elects a leader from the ISR if the present one is not in it.
func (w *cluster) elect() bool {
	left := w.leadership.ISR
	if slices.Contains(left, w.leadership.Leader) {
		return false
	}
	w.leadership.Leader = left[w.r.IntN(len(left))]
	w.leadership.LeaderEpoch++
	return true
}

// kill stops a node by a power loss or by killing the process.
func (w *cluster) kill(m *member) {
	m.stage.Crash()
	m.down = true
	if w.r.IntN(3) == 0 {
		m.files = m.files.Kill()
	} else {
		m.files = m.files.Crash(w.r)
	}
	w.disconnected(m)
}

// restart starts a node that was killed, with room on its disk, because it would not start on a
// full one. A leader starts in a new epoch: it may have lost what it has reported.
func (w *cluster) restart(m *member) {
	if w.leadership.Leader == m.id {
		w.leadership.LeaderEpoch++
		w.sendLeadership()
	}
	m.empty()
	w.startNode(m)
}

// disconnect cuts a node off from the others. reconnect ends that, and the node gets the present
// leadership record.
func (w *cluster) disconnect(m *member) {
	m.cut = true
	w.disconnected(m)
}

func (w *cluster) reconnect(m *member) {
	m.cut = false
	if !m.down {
		w.sendLeadershipTo(m, 0)
	}
}

func (w *cluster) disconnected(m *member) {
	for _, other := range w.nodes {
		if other != m && !other.down {
			other.stage.PeerDown(m.id)
			if !m.down {
				m.stage.PeerDown(other.id)
			}
		}
	}
}

// produce sends the next batch, or the last one again, to the leader until it is acknowledged.
func (w *cluster) produce() {
	if w.pending == nil {
		w.pending = &pending{w.next, 1 + w.r.IntN(3)}
		w.tries = 0
		w.next += int32(w.pending.count)
	}
	b, leader := *w.pending, w.nodes[w.leadership.Leader-1]
	if leader.down || leader.cut {
		return
	}
	w.tries++
	try := w.tries
	leader.stage.Ask(message.PartitionAt(leader.id, here), batch(b.count, 7, b.sequence), time.Minute, func(answer any) {
		a, ok := answer.(*message.Appended)
		switch {
		case ok && a.Code == message.OK && !leader.cut:
			w.acknowledged(a, b)
		case ok && a.Code == message.OutOfOrderSequenceNumber:
			w.t.Errorf("sequence %d: %+v", b.sequence, a)
		case ok:
			w.refused[a.Code]++
		}
		if w.pending != nil && *w.pending == b && w.tries == try {
			w.tries = -try // may be sent again
		}
	})
}

func (w *cluster) acknowledged(a *message.Appended, b pending) {
	if before, ok := w.acked[a.BaseOffset]; ok && before != b {
		w.t.Errorf("%+v and %+v were both acknowledged at %d", before, b, a.BaseOffset)
	}
	w.acked[a.BaseOffset] = b
	if w.pending != nil && *w.pending == b {
		w.pending = nil
	}
}

// appendAcked appends n batches, one after the other, and waits until each is acknowledged.
func (w *cluster) appendAcked(n int) {
	w.t.Helper()
	for range n {
		for begun := w.world.Elapsed(); ; {
			w.produce()
			w.world.RunFor(20 * time.Millisecond)
			if w.pending == nil {
				break
			}
			if w.world.Elapsed()-begun > time.Minute {
				w.t.Fatalf("seed %d: sequence %d is not acknowledged", w.seed, w.pending.sequence)
			}
		}
	}
}

// read returns a node's committed records and its bounds.
func (w *cluster) read(m *member) (raw []byte, b logview.Bounds) {
	w.t.Helper()
	m.stage.Ask(message.PartitionAt(m.id, here), &message.WatchLog{HighWatermark: -1}, time.Minute, func(any) {})
	w.world.RunFor(100 * time.Millisecond)
	v, ok := m.stage.Published(message.PartitionAt(m.id, here)).(logview.View)
	if !ok {
		w.t.Fatalf("seed %d: node %d has published no view", w.seed, m.id)
	}
	b = v.Bounds()
	for next := b.LogStart; next < b.HighWatermark; {
		s, err := v.Read(next, b.HighWatermark, 1, true)
		if err != nil || s.Bytes == 0 {
			w.t.Fatalf("seed %d: node %d at %d of %+v: %v", w.seed, m.id, next, b, err)
		}
		part := make([]byte, s.Bytes)
		if _, err := s.File.ReadAt(part, s.Position); err != nil {
			w.t.Fatal(err)
		}
		raw, next = append(raw, part...), s.Next
	}
	return raw, b
}

// checkLog checks that all nodes have the same log, that all of it is committed, and that every
// sequence is in it once, in order, and where it was acknowledged.
func (w *cluster) checkLog() {
	w.t.Helper()
	first, bounds := w.read(w.nodes[0])
	for _, m := range w.nodes {
		raw, b := w.read(m)
		if !bytes.Equal(raw, first) || b.HighWatermark != bounds.HighWatermark || b.LogEnd != b.HighWatermark {
			w.t.Errorf("node %d has %d committed bytes, %+v; node 1 has %d, %+v", m.id, len(raw), b, len(first), bounds)
		}
	}
	sequence, acked := int32(0), 0
	for rest := first; len(rest) > 0; {
		b, err := record.Check(rest)
		if err != nil {
			w.t.Fatal(err)
		}
		if b.BaseSequence() != sequence {
			w.t.Fatalf("seed %d: sequence %d at %d, want %d", w.seed, b.BaseSequence(), b.BaseOffset(), sequence)
		}
		if a, ok := w.acked[b.BaseOffset()]; ok && a == (pending{sequence, int(b.Count())}) {
			acked++
		}
		sequence, rest = sequence+b.Count(), rest[len(b):]
	}
	if acked != len(w.acked) {
		w.t.Errorf("%d of %d acknowledged batches are at their offsets", acked, len(w.acked))
	}
}

func (w *cluster) close() {
	for _, m := range w.nodes {
		if !m.down {
			m.stage.Close()
		}
	}
}

// waitUntilInSync reconnects and restarts all nodes, and waits until all are in sync.
func (w *cluster) waitUntilInSync() {
	for _, m := range w.nodes {
		w.reconnect(m)
		m.empty()
		if m.down {
			w.restart(m)
		}
	}
	w.fence()
	w.world.RunFor(10 * time.Second)
	w.appendAcked(2)
	w.world.RunFor(5 * time.Second)
	if len(w.leadership.ISR) != len(w.nodes) {
		w.t.Errorf("in sync: %v", w.leadership.ISR)
	}
}
