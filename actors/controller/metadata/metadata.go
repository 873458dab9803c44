// Package metadata is the controller's state machine. A request and the proposed image go in, which
// is the image as if everything proposed were committed. Records come out, with the answer that may
// leave once they are committed.
//
// It changes nothing itself, has no clock and no randomness of its own, and knows neither raft nor
// the disk. It refuses with Kafka's error codes and, where people or scripts read them, with
// Kafka's messages.
//
// # Rack repair
//
//   - [RepairRacks] starts 10 s after a node has joined or changed its rack, and after the last
//     node of the receiving rack has come up. If a minority of the nodes has no rack, it waits 5
//     minutes.
//   - It moves one replica of a partition at a time, at most 20 to one node and 200 in all. No move
//     starts while a rebalance is copying data. The controller logs the progress every 30 s.
//   - Only nodes that run and are not drained receive replicas.
//   - A move is cancelled if its target is drained or has been down for 30 s, if the racks have
//     changed so that it no longer helps, or if the repair is switched off.
package metadata

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/placement"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// StateMachine decides requests. Only Static may be the zero value.
type StateMachine struct {
	// Node is the node that decides; refusals name it.
	Node message.NodeID
	// Static is the configuration that the node was started with. It has the defaults of new
	// topics.
	Static setting.Values
	// Random is a random stream, for topic ids and placement.
	Random func() uint64
	// HighestMember returns the highest id of a node in the quorum, which may not have registered
	// yet; nil if there is none.
	HighestMember func() message.NodeID
	// Members returns the nodes in the quorum, in a new slice; nil if there are none.
	Members func() []message.NodeID
	// Runs reports whether a node has registered or sent a heartbeat since this one leads; nil: all
	// have.
	Runs func(message.NodeID) bool
	// IsYoung reports whether a topic was created only minutes before a time; nil: none was.
	IsYoung func(message.TopicID, time.Time) bool
	// Floor is the lowest feature level at which this node serves; 0: message.FloorLevel. The
	// simulator lowers it for the nodes that stand for an old release.
	Floor message.Level
	// Now is the time of the decision.
	Now time.Time
}

// Effects are what the controller has to do for a request: commit the records together, then send
// the reply. Without records the reply rests on the image alone.
type Effects struct {
	Records []message.MetadataRecord
	// Image is the image after the records; nil if there are none.
	Image *image.Image
	// Change is what the records change.
	Change image.Change
	Reply  any
}

// Decide decides a request about metadata, or one of the controller's own: Fence, Unfence, Drain,
// Undrain, RebalanceLeaders, GrowStateTopics, RepairRacks, RaiseLevel, StepAside, AgeDeleted. For
// any other message ok is false.
//
// The proposed image has everything that is proposed so far. The records will stand at index in the
// metadata log.
func (b *StateMachine) Decide(proposed *image.Image, index int64, request any) (d Effects, ok bool) {
	t := &task{StateMachine: b, draft: proposed.Draft(), index: index}
	if decide := requests[reflect.TypeOf(request)]; decide != nil {
		if refusal := refuseAboveLevel(proposed, request.(message.WireMessage)); refusal != nil {
			return Effects{Reply: refusal}, true
		}
		t.reply = decide(t, request)
		if slices.ContainsFunc(t.records, changesNodes) {
			t.raiseLevel()
		}
		return t.effects(), true
	}
	switch m := request.(type) {
	case *Fence:
		t.fence(m.Node, m.Epoch)
	case *Unfence:
		t.unfence(m.Node, m.Epoch)
	case *Drain:
		t.reply = t.drain(m.Node, m.Epoch)
	case *Undrain:
		t.reply = t.undrain(m.Node, m.Epoch)
	case *RebalanceLeaders:
		t.rebalanceLeaders()
	case *ElectSettled:
		t.electSettled(m.Since)
	case *GrowStateTopics:
		t.growStateTopics()
	case *RepairRacks:
		t.reply = m.step(t)
	case *StepAside:
		m.decide(t)
	case *AgeDeleted:
		m.decide(t)
	case *PurgeExcess:
		m.decide(t)
	case *BudgetSums:
		m.decide(t)
	case *RaiseLevel:
		t.raiseLevel()
	default:
		return Effects{}, false
	}
	return t.effects(), true
}

func (t *task) effects() Effects {
	d := Effects{Records: t.records, Reply: t.reply}
	if len(d.Records) > 0 {
		d.Image, d.Change = t.draft.Done()
	}
	return d
}

// Bootstrap returns the records of a new cluster: its id, the feature levels of a fresh Kafka
// (S141), and the floor. The level rises when the founders have registered.
func (b *StateMachine) Bootstrap(proposed *image.Image, index int64) Effects {
	t := &task{StateMachine: b, draft: proposed.Draft(), index: index}
	id := b.newUUID()
	t.apply(&message.ClusterRecord{ID: base64.RawURLEncoding.EncodeToString(id[:])})
	for _, f := range message.SupportedFeatures() {
		if f.Name != message.LevelFeature {
			t.apply(&message.FeatureRecord{Name: f.Name, Level: f.Default})
		}
	}
	t.apply(riseRecords(t.image(), b.floor())...)
	return t.effects()
}

func (b *StateMachine) floor() message.Level { return cmp.Or(b.Floor, message.FloorLevel) }

// task is one request that is being decided. The draft has what the request has decided so far, so
// that its later items see its earlier ones.
type task struct {
	*StateMachine
	draft   *image.Draft
	index   int64
	records []message.MetadataRecord
	reply   any
	// racks is the result of preferredRacks; nil before its first call.
	racks *protocol.PreferredRacks
}

func (t *task) image() *image.Image { return t.draft.Image() }

func (t *task) layers() setting.Layers { return t.image().Layers(t.Node, t.Static) }

// attempt runs a part of a request. Its records are applied only if it has no problem, every
// node can read them, and keep is true.
func (t *task) attempt(keep bool, part func(t *task) message.Problem) message.Problem {
	try := &task{StateMachine: t.StateMachine, draft: t.draft, index: t.index}
	p := part(try)
	if p.Code == message.OK {
		p = t.requireRecords(try.records)
	}
	if p.Code == message.OK && keep {
		t.apply(try.records...)
	}
	return p
}

// collect adds records of an attempt, without applying them.
func (t *task) collect(records ...message.MetadataRecord) { t.records = append(t.records, records...) }

// apply applies records to the draft and adds them to the task's.
func (t *task) apply(records ...message.MetadataRecord) {
	if err := t.draft.Apply(t.index, records...); err != nil {
		panic(fmt.Sprintf("metadata: decided records that cannot be applied: %v", err))
	}
	t.records = append(t.records, records...)
}

// newUUID returns a random version 4 UUID (RFC 9562). None of the reserved ids has that version.
func (b *StateMachine) newUUID() (id message.TopicID) {
	for half := range 2 {
		for i, v := 0, b.Random(); i < 8; i++ {
			id[8*half+i] = byte(v >> (8 * i))
		}
	}
	id[6] = id[6]&0x0f | 0x40
	id[8] = id[8]&0x3f | 0x80
	return id
}

// placeReplicas places new partitions of a topic that has the existing ones.
func (t *task) placeReplicas(existing [][]message.NodeID, partitions, replication int) ([][]message.NodeID, error) {
	return t.layout(placement.Fenced).Topic(existing).Place(partitions, replication, t.Random())
}

// layout returns the nodes for the placement policy. down is the state of those that are not
// active, or on probation.
func (t *task) layout(down placement.State) *placement.Layout[message.NodeID] {
	var nodes []placement.Node[message.NodeID]
	for b := range t.image().Brokers() {
		n := placement.Node[message.NodeID]{ID: b.ID, Rack: b.Rack}
		switch {
		case t.cordoned(b.ID):
			n.State = placement.Closed
		case !t.image().Fit(b.ID):
			n.State = down
		}
		nodes = append(nodes, n)
	}
	return placement.NewLayout(nodes)
}

// newPartition returns the record of a new partition on these nodes. Those that are active are in
// sync, and the first of them in the best rack leads.
func (t *task) newPartition(id message.PartitionID, replicas []message.NodeID) *message.PartitionRecord {
	// A node that was lost in a recovery may have this partition already, with other records.
	epoch := t.image().Recoveries() * image.RecoveryEpochStep
	r := &message.PartitionRecord{Partition: id, Leader: message.NoNode, LeaderEpoch: epoch, Replicas: replicas, ISR: replicas}
	if epoch > 0 {
		t.recordUnclean(r)
	}
	if slices.ContainsFunc(replicas, t.inactive) {
		r.ISR = slices.DeleteFunc(slices.Clone(replicas), t.inactive)
	}
	r.Leader = bestLeader(t, r.ISR, t.image().Active)
	return r
}

func (t *task) cordoned(n message.NodeID) bool {
	return t.image().Cordoned(n)
}

func (t *task) inactive(n message.NodeID) bool { return !t.image().Active(n) }

func refuse(code message.Code, format string, args ...any) message.Problem {
	return message.Problem{Code: code, Message: fmt.Sprintf(format, args...)}
}
