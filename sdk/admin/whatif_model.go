package admin

import (
	"fmt"
	"maps"
	"slices"
	"unicode/utf16"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// Topics of Troupe with the state of NATS consumers, and with the schemas of the registry.
const (
	streamStateTopic = "__stream_state"
	schemasTopic     = "_schemas"
)

// Settings for racks.
const (
	minRacksSetting   = "min.insync.racks"
	rackRepairSetting = "rack.repair.enable"
)

// lossModel decides what the loss of nodes stops. Its decisions read only its fields.
type lossModel struct {
	*Cluster
	// partitions has all that a loss can stop.
	partitions []Partition
	topics     map[string]settingMap
	// rackOf has the registered nodes, and nodesIn has them by rack.
	rackOf  map[int32]string
	nodesIn map[string][]int32
	isAlive map[int32]bool
	// isDiskFull is set for a node that cannot store metadata, and so does not count for a majority.
	isDiskFull map[int32]bool
	// damaged has the names of the partitions whose logs a node reports as damaged.
	damaged map[int32][]string
	// groups are sorted names. Without them and topicIDs, an outage names no groups and no streams.
	groups   []string
	topicIDs map[string][16]byte
	served   servedTraffic
}

func newLossModel(p *Cluster, topics map[string]settingMap) *lossModel {
	m := &lossModel{Cluster: p, topics: topics, rackOf: map[int32]string{}, nodesIn: map[string][]int32{}, isAlive: map[int32]bool{},
		isDiskFull: map[int32]bool{}, partitions: p.StoredPartitions()}
	for _, n := range p.Nodes {
		if n.State != Gone {
			m.rackOf[n.ID] = n.Rack
			m.nodesIn[n.Rack] = append(m.nodesIn[n.Rack], n.ID)
			m.isAlive[n.ID] = n.State == Alive
		}
	}
	return m
}

// racks returns the sorted names of the racks. The nodes without one count as the rack "".
func (m *lossModel) racks() []string { return slices.Sorted(maps.Keys(m.nodesIn)) }

// namedRacks returns the racks without "".
func (m *lossModel) namedRacks() []string {
	return slices.DeleteFunc(m.racks(), func(rack string) bool { return rack == "" })
}

func (m *lossModel) lossOfRack(rack string) Loss {
	return Loss{Racks: []string{rack}, Nodes: m.nodesIn[rack]}
}

// resolve checks losses, and adds the nodes of their racks. Without any it returns the default.
func (m *lossModel) resolve(asked []Loss) (losses []Loss, err error) {
	for _, l := range asked {
		nodes := slices.Clone(l.Nodes)
		for _, id := range nodes {
			if m.Node(id) == nil {
				return nil, refuse(ErrUnknownNode, "there is no node %d", id)
			}
		}
		for _, rack := range l.Racks {
			if m.nodesIn[rack] == nil {
				return nil, m.unknownRack(rack)
			}
			nodes = append(nodes, m.nodesIn[rack]...)
		}
		losses = append(losses, Loss{slices.Compact(slices.Sorted(slices.Values(l.Racks))), slices.Compact(slices.Sorted(slices.Values(nodes)))})
	}
	switch {
	case len(asked) > 0:
	case len(m.namedRacks()) > 0:
		for _, rack := range m.racks() {
			losses = append(losses, m.lossOfRack(rack))
		}
	default:
		for _, id := range m.nodesIn[""] {
			losses = append(losses, Loss{Nodes: []int32{id}})
		}
	}
	return losses, nil
}

func (m *lossModel) unknownRack(rack string) error {
	if named := m.namedRacks(); len(named) > 0 {
		return refuse(ErrUnknownRack, "there is no rack %q: the nodes are in %s", rack, text.List(named))
	}
	return refuse(ErrUnknownRack, "there is no rack %q: no node has a broker.rack", rack)
}

// forecast judges resolved losses.
func (m *lossModel) forecast(losses []Loss) *Forecast {
	var down Loss
	for _, n := range m.Nodes {
		if !m.isAlive[n.ID] {
			down.Nodes = append(down.Nodes, n.ID)
		}
	}
	f := &Forecast{Present: m.outageBeyond(down, func(Partition) Effect { return "" }), Outages: []Outage{}, NotChecked: []SkippedCheck{}}
	for _, l := range losses {
		o := m.outage(l)
		o.Traffic = m.trafficAfter(l.Nodes)
		f.Outages = append(f.Outages, o)
	}
	if f.Present.Voters == 0 {
		f.NotChecked = append(f.NotChecked, SkippedCheck{"the majority of the metadata quorum", "the controllers are no brokers"})
	}
	return f
}

// outage returns what a resolved loss stops in addition to what has stopped already.
func (m *lossModel) outage(l Loss) Outage {
	return m.outageBeyond(l, func(s Partition) Effect { return m.effect(s, nil) })
}

// outageBeyond returns the outage of a loss, with the partitions that are worse off than before.
func (m *lossModel) outageBeyond(l Loss, before func(Partition) Effect) Outage {
	o := Outage{Loss: Loss{append([]string{}, l.Racks...), append([]int32{}, l.Nodes...)}, Partitions: []StoppedPartition{},
		Groups: []string{}, Streams: []string{}}
	o.outsideRacks = slices.DeleteFunc(slices.Clone(l.Nodes), func(id int32) bool { return slices.Contains(l.Racks, m.rackOf[id]) })
	o.Voters, o.VotersLeft = m.countVotersWithout(l.Nodes)
	o.LosesMajority = o.Voters > 0 && 2*o.VotersLeft <= o.Voters
	for _, s := range m.partitions {
		if e := m.effect(s, l.Nodes); e != "" && e.harm() > before(s).harm() {
			o.Partitions = append(o.Partitions, StoppedPartition{Partition: s, Effect: e, InSyncLeft: m.left(s.ISR, l.Nodes)})
		}
	}
	m.addServices(&o)
	return o
}

// countVotersWithout returns zeros if the voters are no brokers, as in some clusters of Kafka.
func (m *lossModel) countVotersWithout(lost []int32) (voters, left int) {
	if m.Node(m.Controller) == nil {
		return 0, 0
	}
	for _, n := range m.Nodes {
		if !isVoter(n) {
			continue
		}
		voters++
		canWrite := !m.isDiskFull[n.ID] && n.Probation != string(vitals.DiskHangs)
		if m.isAlive[n.ID] && canWrite && !slices.Contains(lost, n.ID) {
			left++
		}
	}
	return voters, left
}

// left returns the nodes that are alive and not lost.
func (m *lossModel) left(nodes, lost []int32) []int32 {
	return slices.DeleteFunc(append([]int32{}, nodes...), func(id int32) bool { return !m.isAlive[id] || slices.Contains(lost, id) })
}

// effect returns the state of a partition without some nodes; empty if it takes all writes.
//
// A deleted topic takes none, so it counts only if an undelete would lose its last good copy while
// others are being made. With all replicas in sync there is nothing to wait for, and nobody can add
// any.
func (m *lossModel) effect(s Partition, lost []int32) Effect {
	inSync := m.left(s.ISR, lost)
	switch {
	case s.Leaderless():
		return EffectNoLeader
	case s.IsDeleted() && !s.UnderReplicated() && !s.Moving() && len(inSync) == 0:
		return ""
	case len(inSync) == 0 && m.topics[s.Topic]["unclean.leader.election.enable"] == "true" && len(m.left(s.Replicas, lost)) > 0:
		return EffectUncleanElection
	case len(inSync) == 0:
		return EffectNoLeader
	case !m.hasWholeCopy(s, inSync) && m.hasWholeCopy(s, m.left(s.ISR, nil)):
		return EffectOnlyDamaged
	case s.IsDeleted():
		return ""
	case len(inSync) < m.topics[s.Topic].minISROf(s):
		return EffectBelowMinISR
	case !m.spansEnoughRacks(s, inSync):
		return EffectBelowMinRacks
	}
	return ""
}

// hasWholeCopy reports whether one of the nodes knows of no damage in its replica.
func (m *lossModel) hasWholeCopy(s Partition, nodes []int32) bool {
	return slices.ContainsFunc(nodes, func(id int32) bool {
		return len(m.damaged[id]) == 0 || !slices.Contains(m.damaged[id], s.Name())
	})
}

// minISROf returns how many replicas must be in sync for writes with acks=all, by the settings of
// the partition's topic.
func (settings settingMap) minISROf(s Partition) int {
	return min(int(settings.number("min.insync.replicas", 1)), len(s.Replicas))
}

// minRacksOf returns in how many racks these replicas must be.
func (settings settingMap) minRacksOf(s Partition) int {
	return min(int(settings.number(minRacksSetting, 1)), len(s.Replicas)-len(s.Adding))
}

// spansEnoughRacks reports whether some replicas of a partition meet its min.insync.racks.
func (m *lossModel) spansEnoughRacks(s Partition, replicas []int32) bool {
	needed := m.topics[s.Topic].minRacksOf(s)
	return needed <= 1 || len(m.namedRacksOf(replicas)) >= needed
}

// needsEveryInSyncRack reports whether min.insync.racks is met only just: the failure of one
// in-sync replica can break it.
func (m *lossModel) needsEveryInSyncRack(s Partition) bool {
	return slices.ContainsFunc(s.ISR, func(id int32) bool { return !m.spansEnoughRacks(s, m.left(s.ISR, []int32{id})) })
}

// namedRacksOf returns the sorted racks of nodes. A node without a rack adds none.
func (m *lossModel) namedRacksOf(nodes []int32) (racks []string) {
	for _, id := range nodes {
		if rack := m.rackOf[id]; rack != "" {
			racks = append(racks, rack)
		}
	}
	slices.Sort(racks)
	return slices.Compact(racks)
}

// addServices adds the services that store their state in the stopped partitions of an outage.
func (m *lossModel) addServices(o *Outage) {
	stopped := map[string][]int32{}
	for _, s := range o.Partitions {
		stopped[s.Topic] = append(stopped[s.Topic], s.Partition.Partition)
	}
	counts := map[string]int{}
	for _, s := range m.Partitions {
		counts[s.Topic]++
	}
	stops := func(topic, key string) bool {
		return len(stopped[topic]) > 0 && slices.Contains(stopped[topic], coordinatorIndex(key, counts[topic]))
	}
	o.GroupCoordinators = len(stopped[groupStateTopic])
	o.TransactionCoordinators = len(stopped[txnStateTopic])
	o.StreamCoordinators = len(stopped[streamStateTopic])
	o.ShareCoordinators = len(stopped[shareStateTopic])
	o.StopsRegistry = len(stopped[schemasTopic]) > 0
	for _, name := range m.groups {
		if stops(groupStateTopic, name) {
			o.Groups = append(o.Groups, name)
		}
	}
	for _, s := range m.Partitions {
		isStream := m.topics[s.Topic]["nats.subjects"] != "" || m.topics[s.Topic]["nats.stream"] != ""
		if id, known := m.topicIDs[s.Topic]; isStream && known && stops(streamStateTopic, streamStateKey(id, s.Partition)) {
			o.Streams = append(o.Streams, s.Topic)
		}
	}
	o.Streams = slices.Compact(o.Streams)
}

// coordinatorIndex returns the partition of an internal topic that stores a key. Kafka's protocol
// cannot be asked for it, and fixes it as Java's String.hashCode.
func coordinatorIndex(key string, partitions int) int32 {
	var hash int32
	for _, unit := range utf16.Encode([]rune(key)) {
		hash = 31*hash + int32(unit)
	}
	return (hash & 0x7fffffff) % int32(partitions)
}

// streamStateKey returns the key under which a stream stores its state.
func streamStateKey(topic [16]byte, partition int32) string {
	return fmt.Sprintf("%s/%d", uuidText(topic), partition)
}

func uuidText(id [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}
