package streamsgroup

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// A streams group is kept in Kafka's records:
//
//	17 group            group epoch, hash of the topics
//	19 group, member    instance, rack, client, host, rebalance timeout, topology epoch, process,
//	                    endpoint, tags
//	20 group            epoch of the target; tag 0: when it was computed
//	21 group, member    target: active, standby and warm-up tasks
//	22 group, member    member epoch, the previous one, state, assigned tasks and tasks to revoke in
//	                    the three roles; tag 0 of active tasks: the epochs of their assignment
//	23 group            topology
const (
	// EpochKey is the type of the record whose tombstone ends the group.
	EpochKey       = 17
	profileKey     = 19
	targetEpochKey = 20
	targetKey      = 21
	assignmentKey  = 22
	topologyKey    = 23
)

// HasRecord reports whether streams groups have records of a type.
func HasRecord(kind int16) bool { return kind == EpochKey || kind >= profileKey && kind <= topologyKey }

type copartitionGroup = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup

// endStruct appends an empty list of tagged fields.
func endStruct(to []byte) []byte { return membership.AppendTag(to, nil) }

func (g *Group) writeEpoch(e membership.Env) {
	v := kbin.AppendInt32(membership.NewValue(), g.epoch)
	e.Write(membership.GroupKey(EpochKey, g.name), endStruct(kbin.AppendInt64(v, g.inputsHash)))
}

func (g *Group) writeTargetEpoch(e membership.Env) {
	v := kbin.AppendInt32(membership.NewValue(), g.targetEpoch)
	e.Write(membership.GroupKey(targetEpochKey, g.name), membership.AppendTag(v, membership.EncodeInt64(e.Now.UnixMilli())))
}

func (g *Group) writeTarget(e membership.Env, m *member) {
	e.Write(membership.MemberKey(targetKey, g.name, m.id), endStruct(appendAssignment(membership.NewValue(), m.target, nil)))
}

func (g *Group) writeAssignment(e membership.Env, m *member) {
	v := kbin.AppendInt32(membership.NewValue(), m.epoch)
	v = kbin.AppendInt32(v, m.previousEpoch)
	v = kbin.AppendInt8(v, m.state())
	v = appendAssignment(v, m.assigned, m.since)
	e.Write(membership.MemberKey(assignmentKey, g.name, m.id), endStruct(appendAssignment(v, m.revoking, m.since)))
}

// removeMemberRecords writes a member's tombstones. One that is away loses its assignment last.
// With only a profile it would seem present after a failover, and keep its successor out.
func (g *Group) removeMemberRecords(e membership.Env, m *member) {
	kinds := []int16{assignmentKey, targetKey, profileKey}
	if m.isAway() {
		kinds = []int16{targetKey, profileKey, assignmentKey}
	}
	for _, kind := range kinds {
		e.Write(membership.MemberKey(kind, g.name, m.id), nil)
	}
}

// Remove implements membership.Group.
func (g *Group) Remove(e membership.Env) {
	for _, kind := range [...]int16{targetEpochKey, topologyKey, EpochKey} {
		e.Write(membership.GroupKey(kind, g.name), nil)
	}
}

func appendAssignment(to []byte, a assignment, since map[task]int32) []byte {
	return appendTasks(appendTasks(appendTasks(to, a.active, since), a.standby, nil), a.warmup, nil)
}

func appendTasks(to []byte, tasks taskSet, since map[task]int32) []byte {
	return membership.AppendArray(to, tasks.bySubtopology(), func(to []byte, run []task) []byte {
		to = protocol.AppendCompactString(to, run[0].subtopology)
		to = membership.AppendArray(to, run, func(to []byte, t task) []byte { return kbin.AppendInt32(to, t.partition) })
		if since == nil {
			return endStruct(to)
		}
		return membership.AppendTag(to, membership.AppendArray(nil, run, func(to []byte, t task) []byte { return kbin.AppendInt32(to, since[t]) }))
	})
}

// readAssignment reads tasks in the three roles, and adds the epochs that it finds to since.
func readAssignment(d *membership.Decoder, since map[task]int32) assignment {
	return assignment{readTasks(d, since), readTasks(d, since), readTasks(d, since)}
}

func readTasks(d *membership.Decoder, since map[task]int32) taskSet {
	return newTaskSet(slices.Concat(membership.ReadArray(d, func() []task {
		id := d.CompactString()
		run := membership.ReadArray(d, func() task { return task{id, d.Int32()} })
		d.Tags(func(field *membership.Decoder) {
			epochs := membership.ReadArray(field, field.Int32)
			for i := range min(len(run), len(epochs)) {
				since[run[i]] = epochs[i]
			}
		})
		return run
	})...))
}

func appendPair(to []byte, key, value string) []byte {
	return endStruct(protocol.AppendCompactString(protocol.AppendCompactString(to, key), value))
}

// readStructs reads an array of structs. each reads the fields of one up to its tags.
func readStructs[T any](d *membership.Decoder, each func() T) []T {
	return membership.ReadArray(d, func() T {
		one := each()
		d.Tags(nil)
		return one
	})
}

func (p profile) encode() []byte {
	v := membership.AppendNullable(membership.NewValue(), p.instance)
	v = membership.AppendNullable(v, p.rack)
	v = protocol.AppendCompactString(v, p.clientID)
	v = protocol.AppendCompactString(v, p.host)
	v = kbin.AppendInt32(v, p.rebalanceMillis)
	v = kbin.AppendInt32(v, p.topologyEpoch)
	v = protocol.AppendCompactString(v, p.process)
	if p.endpoint == nil {
		v = kbin.AppendInt8(v, -1)
	} else {
		v = protocol.AppendCompactString(kbin.AppendInt8(v, 1), p.endpoint.Host)
		v = endStruct(kbin.AppendUint16(v, p.endpoint.Port))
	}
	return endStruct(membership.AppendArray(v, p.tags, func(to []byte, t kmsg.StreamsGroupHeartbeatRequestClientTag) []byte {
		return appendPair(to, t.Key, t.Value)
	}))
}

func readProfile(d *membership.Decoder) profile {
	p := profile{instance: d.Nullable(), rack: d.Nullable(), clientID: d.CompactString(), host: d.CompactString(),
		rebalanceMillis: d.Int32(), topologyEpoch: d.Int32(), process: d.CompactString()}
	if d.Int8() >= 0 {
		p.endpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: d.CompactString(), Port: d.Uint16()}
		d.Tags(nil)
	}
	p.tags = readStructs(d, func() kmsg.StreamsGroupHeartbeatRequestClientTag {
		return kmsg.StreamsGroupHeartbeatRequestClientTag{Key: d.CompactString(), Value: d.CompactString()}
	})
	return p
}

func encodeTopology(t *kmsg.StreamsGroupHeartbeatRequestTopology) []byte {
	v := kbin.AppendInt32(membership.NewValue(), t.Epoch)
	return endStruct(membership.AppendArray(v, t.Subtopologies, func(to []byte, s subtopology) []byte {
		to = protocol.AppendCompactString(to, s.SubtopologyID)
		to = membership.AppendStrings(to, s.SourceTopics)
		to = membership.AppendStrings(to, s.SourceTopicRegex)
		to = membership.AppendArray(to, s.StateChangelogTopics, appendTopicInfo)
		to = membership.AppendStrings(to, s.RepartitionSinkTopics)
		to = membership.AppendArray(to, s.RepartitionSourceTopics, appendTopicInfo)
		return endStruct(membership.AppendArray(to, s.CopartitionGroups, func(to []byte, c copartitionGroup) []byte {
			for _, indexes := range [...][]int16{c.SourceTopics, c.SourceTopicRegex, c.RepartitionSourceTopics} {
				to = membership.AppendArray(to, indexes, kbin.AppendInt16)
			}
			return endStruct(to)
		}))
	}))
}

func appendTopicInfo(to []byte, t kmsg.TopicInfo) []byte {
	to = protocol.AppendCompactString(to, t.Topic)
	to = kbin.AppendInt16(kbin.AppendInt32(to, t.NumPartitions), t.ReplicationFactor)
	return endStruct(membership.AppendArray(to, t.Configs, func(to []byte, c kmsg.TopicInfoConfig) []byte { return appendPair(to, c.Key, c.Value) }))
}

func readTopology(d *membership.Decoder) kmsg.StreamsGroupHeartbeatRequestTopology {
	config := func() kmsg.TopicInfoConfig {
		return kmsg.TopicInfoConfig{Key: d.CompactString(), Value: d.CompactString()}
	}
	topic := func() kmsg.TopicInfo {
		return kmsg.TopicInfo{Topic: d.CompactString(), NumPartitions: d.Int32(), ReplicationFactor: d.Int16(), Configs: readStructs(d, config)}
	}
	group := func() copartitionGroup {
		return copartitionGroup{SourceTopics: membership.ReadArray(d, d.Int16), SourceTopicRegex: membership.ReadArray(d, d.Int16),
			RepartitionSourceTopics: membership.ReadArray(d, d.Int16)}
	}
	return kmsg.StreamsGroupHeartbeatRequestTopology{Epoch: d.Int32(), Subtopologies: readStructs(d, func() subtopology {
		return subtopology{SubtopologyID: d.CompactString(), SourceTopics: d.Strings(), SourceTopicRegex: d.Strings(),
			StateChangelogTopics: readStructs(d, topic), RepartitionSinkTopics: d.Strings(), RepartitionSourceTopics: readStructs(d, topic),
			CopartitionGroups: readStructs(d, group)}
	})}
}

// Replay implements membership.Group. Compaction may have changed the order of a member's records,
// so that any of them creates it.
func (g *Group) Replay(kind int16, id string, d *membership.Decoder) error {
	if d == nil {
		g.replayTombstone(kind, id)
		return nil
	}
	apply := g.decode(kind, id, d)
	d.Tags(nil)
	if err := d.End(); err != nil {
		return err
	}
	apply()
	return nil
}

// decode reads a value up to its tagged fields, and returns the change to apply.
func (g *Group) decode(kind int16, id string, d *membership.Decoder) (apply func()) {
	since := map[task]int32{}
	switch kind {
	case EpochKey:
		epoch, hash := d.Int32(), d.Int64()
		return func() {
			g.epoch = epoch
			g.inputsHash = hash
		}
	case profileKey:
		p := readProfile(d)
		return func() {
			m := g.getOrAdd(id)
			m.profile = p
			m.hasProfile = true
		}
	case targetEpochKey:
		epoch := d.Int32()
		return func() { g.targetEpoch = epoch }
	case targetKey:
		target := readAssignment(d, since)
		return func() { g.getOrAdd(id).target = target }
	case assignmentKey:
		epoch, previous, _ := d.Int32(), d.Int32(), d.Int8()
		assigned, revoking := readAssignment(d, since), readAssignment(d, since)
		return func() {
			m := g.getOrAdd(id)
			m.epoch = epoch
			m.previousEpoch = previous
			m.assigned = assigned
			m.revoking = revoking
			m.since = since
		}
	}
	t := newTopology(readTopology(d))
	if t.check().Message != "" {
		d.Span(-1) // the layout relies on a valid topology
	}
	return func() { g.topology = t }
}

func (g *Group) replayTombstone(kind int16, id string) {
	switch i, found := g.memberIndex(id); {
	case kind == topologyKey:
		g.topology = topology{}
	case !found:
	case kind == profileKey && g.members[i].isAway():
		g.members[i].hasProfile = false
	case kind == profileKey, kind == assignmentKey && g.members[i].isAway() && !g.members[i].hasProfile:
		g.members = slices.Delete(g.members, i, i+1)
	case kind == targetKey:
		g.members[i].target = assignment{}
	case kind == assignmentKey:
		m := g.members[i]
		*m = member{id: id, profile: m.profile, hasProfile: m.hasProfile, target: m.target}
	}
}
