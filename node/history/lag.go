package history

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

const (
	// workPerStep is how much work fits into a step, in committed offsets that are compared. A request
	// counts as requestWork of them. More work makes the pauses longer, up to pauseMax.
	workPerStep = 5000
	requestWork = 10
	pauseMax    = 30 * time.Second
)

// lagMeter measures the groups that this node coordinates. One goroutine uses it.
type lagMeter struct {
	sources *Sources
	// timeout bounds the answer of an actor.
	timeout time.Duration
	// coordinators are by partition of the topic with the offsets.
	coordinators map[int32]*coordinated
	partitions   map[message.PartitionID]*readPartition
	// work is that of the last measurement.
	work int
}

// coordinated has the groups of one coordinator.
type coordinated struct {
	// version is that of its log when the groups were listed.
	version logVersion
	groups  map[string]*readingGroup
}

// logVersion changes when a replica commits. end is -1 while its log is closed.
type logVersion struct {
	leaderEpoch int32
	end         int64
	// isPartial is set while idle groups are left out, so that they return when there is room.
	isPartial bool
}

// readingGroup is a group with its committed offsets.
type readingGroup struct {
	committed []message.PartitionCommitted
	topics    []string
	positions []position
}

// measuredGroup is the lag of a group in its topics.
type measuredGroup struct {
	name   string
	topics []string
	lag    vitals.GroupLag
	// coordinator is its partition of the topic with the offsets.
	coordinator int32
	partitions  []measuredPartition
}

func newLagMeter(s *Sources, timeout time.Duration) *lagMeter {
	return &lagMeter{sources: s, timeout: timeout, coordinators: map[int32]*coordinated{}, partitions: map[message.PartitionID]*readPartition{}}
}

// pause returns the time until the next measurement.
func (m *lagMeter) pause() time.Duration {
	return min(step*time.Duration(1+m.work/workPerStep), pauseMax)
}

func (m *lagMeter) measure(now time.Time) (all []measuredGroup) {
	m.work = 0
	img := m.sources.image()
	if img == nil || img.Topic(message.OffsetsTopic) == nil {
		return nil
	}
	m.listGroups(img)
	for _, p := range m.partitions {
		p.lowest = math.MaxInt64
	}
	m.eachPosition(func(at *position) { at.partition.lowest = min(at.partition.lowest, at.offset) })
	maps.DeleteFunc(m.partitions, func(_ message.PartitionID, p *readPartition) bool { return p.lowest == math.MaxInt64 })
	m.readEnds(now, img)
	m.eachPosition((*position).startCounting)
	m.inspectUnread(now)
	for index, c := range m.coordinators {
		for name, g := range c.groups {
			one := measuredGroup{name: name, topics: g.topics, coordinator: index, partitions: make([]measuredPartition, len(g.positions))}
			for i := range g.positions {
				g.positions[i].addLag(now, &one.lag)
				one.partitions[i] = g.positions[i].track(now)
			}
			m.work += len(g.positions)
			if len(g.positions) > 0 {
				all = append(all, one)
			}
		}
	}
	return all
}

func (m *lagMeter) eachPosition(do func(*position)) {
	for _, c := range m.coordinators {
		for _, g := range c.groups {
			for i := range g.positions {
				do(&g.positions[i])
			}
		}
	}
}

func (m *lagMeter) askAll(all []request) {
	m.work += requestWork * len(all)
	m.sources.askAll(all, m.timeout)
}

// listGroups asks the coordinators whose logs have changed for their offsets.
func (m *lagMeter) listGroups(img *image.Image) {
	var asks []request
	node, t := m.sources.Stage.Node(), img.Topic(message.OffsetsTopic)
	idleMax := setting.Layers{Static: m.sources.Static}.Number("group.idle.metrics.max")
	list := &message.ListCommitted{Excess: m.sources.Groups.Excess(int(idleMax))}
	for i := range int32(len(t.Partitions)) {
		if !t.Partitions[i].IsLeader(node) {
			delete(m.coordinators, i)
			continue
		}
		version := logVersion{t.Partitions[i].LeaderEpoch, -1, list.Excess > 0}
		if view := m.sources.view(t.PartitionID(i)); view != nil {
			version.end = view.Bounds().HighWatermark
		}
		if c := m.coordinators[i]; c != nil && c.version == version && !c.hasChangedTopics(img) {
			continue
		}
		asks = append(asks, request{message.CoordinatorAt(node, t.PartitionID(i)), list, func(answer any) {
			if listed, ok := answer.(*message.CommittedListed); ok {
				m.coordinators[i] = &coordinated{version, m.updateGroups(m.coordinators[i], listed)}
			} else {
				delete(m.coordinators, i)
			}
		}})
	}
	m.askAll(asks)
}

// updateGroups returns the listed groups, with what is known of the offsets that have not changed.
// before may be nil.
func (m *lagMeter) updateGroups(before *coordinated, listed *message.CommittedListed) map[string]*readingGroup {
	img := m.sources.image() // it has every topic that the coordinator knew
	groups := make(map[string]*readingGroup, len(listed.Groups))
	for _, one := range listed.Groups {
		old := &readingGroup{}
		if before != nil && before.groups[one.Group] != nil {
			old = before.groups[one.Group]
		}
		m.work += len(one.Offsets)
		if slices.Equal(old.committed, one.Offsets) && old.hasSamePartitions(img) {
			groups[one.Group] = old
			continue
		}
		g := &readingGroup{committed: one.Offsets, positions: make([]position, 0, len(one.Offsets))}
		for _, o := range one.Offsets {
			t := img.Topic(o.Topic)
			if t == nil || t.Partition(o.Partition) == nil || o.Offset == math.MaxInt64 {
				continue
			}
			at := position{partition: m.partition(t.PartitionID(o.Partition)), offset: o.Offset,
				awaitsCommit: o.Offset < 0, countedFrom: notCounted}
			was := old.find(at.partition, len(g.positions))
			if was != nil && was.offset == at.offset && was.awaitsCommit == at.awaitsCommit {
				at = *was
			} else if was != nil {
				at.tracker = was.tracker
			}
			g.positions = append(g.positions, at)
			if len(g.topics) == 0 || g.topics[len(g.topics)-1] != t.Name {
				g.topics = append(g.topics, t.Name)
			}
		}
		m.addAbsent(img, g)
		groups[one.Group] = g
	}
	return groups
}

// hasChangedTopics reports whether a topic of any group has grown or was deleted.
func (c *coordinated) hasChangedTopics(img *image.Image) bool {
	for _, g := range c.groups {
		if !g.hasSamePartitions(img) {
			return true
		}
	}
	return false
}

// hasSamePartitions reports whether none of the group's topics has grown or was deleted.
func (g *readingGroup) hasSamePartitions(img *image.Image) bool {
	return len(g.positions) == g.partitionCount(img) && !slices.ContainsFunc(g.positions, position.isDeleted)
}

// find returns the group's position in a partition, which is likely at an index; nil: it has none.
func (g *readingGroup) find(p *readPartition, likely int) *position {
	for i := range g.positions {
		if at := &g.positions[(likely+i)%len(g.positions)]; at.partition == p {
			return at
		}
	}
	return nil
}

func (m *lagMeter) partition(id message.PartitionID) *readPartition {
	if m.partitions[id] == nil {
		m.partitions[id] = &readPartition{id: id}
	}
	return m.partitions[id]
}
