package jetstream

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/consumer"
	"github.com/troupe-broker/troupe/actors/jetstream/content"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// saver stores what the stream's log does not have: its consumers and the deleted messages. The
// coordinator of the stream's state keeps it in an internal topic.
//
// One request is under way at a time. Everything that changes meanwhile goes into the next.
type saver struct {
	// loaded is set once the state of earlier leaders is known.
	loaded  bool
	entries map[string]string // while it is loading
	// movingBack is set until the state that an unclean election has moved back is stored.
	movingBack bool

	// dirty are the names of values that changed since they were last sent.
	dirty map[string]bool
	// next are to be called when the next request is committed, and then those of the one under way.
	next, then []func(c stage.Context)
	// sent are the names in the request that is under way, in order.
	sent    []string
	request stage.RequestID
	// timer is set while a change waits that is not urgent.
	timer bool
}

// unsaved reports whether a value has changes that are not known to be stored.
func (v *saver) unsaved(name string) bool {
	_, sent := slices.BinarySearch(v.sent, name)
	return sent || v.dirty[name]
}

type saveLater struct{}

const (
	saveTimeout = 5 * time.Second
	savePause   = 50 * time.Millisecond
	// lazySave is how long deliveries may wait to be stored. After a failover, those in between are
	// repeated.
	lazySave = 250 * time.Millisecond
)

// The names of values begin with their kind. A consumer's configuration and its progress are apart,
// because only the progress changes often. A large progress has parts, whose names follow the
// consumer's after a dot. The positions of sources precede the deletions that make them necessary.
// The election follows everything that it has moved back.
const (
	sourcesValue  = "a/"
	arrivalsValue = "b/"
	consumerValue = "c/"
	progressValue = "p/"
	partValue     = "q/"
	deletedValue  = "d/"
	electionValue = "z/"
)

// handleState dispatches the messages about the stored state.
func (s *Stream) handleState(c stage.Context) {
	switch m := c.Message().(type) {
	case *message.StreamStateLoaded:
		s.stateLoaded(c, m)
	case *message.StreamStateSaved:
		if c.Answers() == s.saver.request {
			s.stateSaved(c, m.Code)
		}
	case *saveLater:
		s.saveLater(c)
	case *message.TopicsCreated, *message.CoordinatorInactive:
		s.coordinatorMissing(c)
	}
}

// coordinator returns the address of the coordinator of this stream's state; ok is false if there
// is none.
func (s *Stream) coordinator(c stage.Context) (at message.Address, exists bool) {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	if img == nil { // the node stops
		return message.CoordinatorAt(message.NoNode, message.PartitionID{}), true
	}
	t := img.Topic(message.StreamStateTopic)
	if t == nil {
		return at, false
	}
	i := message.CoordinatorIndex(s.id.String(), len(t.Partitions))
	return message.CoordinatorAt(t.Partitions[i].Leader, t.PartitionID(i)), true
}

// stateTopic is the topic of the coordinators. It has the settings of the topic for groups.
func (s *Stream) stateTopic(c stage.Context) message.NewTopic {
	img, _ := c.Published(message.BrokerAt(c.Self().Node)).(*image.Image)
	l := img.Layers(c.Self().Node, setting.Values{})
	compact, segment := "compact", strconv.FormatInt(l.Number("offsets.topic.segment.bytes"), 10)
	return message.NewTopic{Name: message.StreamStateTopic, Partitions: statePartitions,
		ReplicationFactor: int16(min(l.Number("offsets.topic.replication.factor"), max(1, int64(img.UncordonedCount())))),
		Configs:           []message.ConfigEntry{{Name: "cleanup.policy", Value: &compact}, {Name: "segment.bytes", Value: &segment}}}
}

const statePartitions = 16

// loadState reads the stored state. It reports whether that is done.
func (s *Stream) loadState(c stage.Context) bool {
	if s.saver.loaded || s.saver.request != 0 {
		return s.saver.loaded && !s.saver.movingBack
	}
	at, exists := s.coordinator(c)
	if !exists {
		s.restore(c)
		return s.saver.loaded && !s.saver.movingBack
	}
	after := ""
	for name := range s.saver.entries {
		after = max(after, name)
	}
	s.saver.request = c.Ask(at, &message.LoadStreamState{Partition: s.id, LeaderEpoch: s.leadership.LeaderEpoch, After: after}, saveTimeout)
	return false
}

func (s *Stream) stateLoaded(c stage.Context, m *message.StreamStateLoaded) {
	if c.Answers() != s.saver.request || s.content == nil {
		return
	}
	s.saver.request = 0
	if m.Code != message.OK {
		c.After(savePause, &followAgain{}) // another node leads, which the image will show soon
		return
	}
	if s.saver.entries == nil {
		s.saver.entries = map[string]string{}
	}
	for _, e := range m.Entries {
		s.saver.entries[e.Name] = e.Value
	}
	if !m.More {
		s.restore(c)
		if !s.saver.loaded {
			return
		}
	}
	s.continueFollow(c)
}

// restore applies the stored state to the index.
func (s *Stream) restore(c stage.Context) {
	entries := s.saver.entries
	loss, ok := s.compareState(c, entries[electionValue])
	if !ok {
		s.saver.entries = nil
		c.After(savePause, &followAgain{})
		return
	}
	s.saver = saver{loaded: true, movingBack: loss.otherHistory}
	s.restoreSources(c, entries[sourcesValue])
	s.arrivals.stored = entries[arrivalsValue]
	names := slices.Sorted(maps.Keys(entries))
	parts := map[string]map[string]string{}
	for _, name := range names {
		if key, ok := deletedKey(name); ok {
			s.restoreDeleted(c, key, entries[name], loss.kept)
		}
		if one, part, ok := splitPartName(name); ok {
			if parts[one] == nil {
				parts[one] = map[string]string{}
			}
			parts[one][part] = entries[name]
		}
	}
	for _, name := range names {
		one, ok := strings.CutPrefix(name, consumerValue)
		if !ok {
			continue
		}
		k, err := consumer.Restore(s.name, consumer.Stored{Definition: entries[name], Progress: entries[progressValue+one], Parts: parts[one]}, c.Now(), s.content.Index)
		if err != nil {
			c.Log().Error("stream: a stored consumer cannot be read and is left out", "stream", s.name, "consumer", one, "err", err)
			delete(parts, one)
			continue
		}
		rewound := s.leadership.UncleanEpoch > 0 && k.Rewind(loss.kept)
		s.addConsumer(k)
		if rewound {
			c.Log().Warn("stream: consumer moved back: the log has lost messages", "stream", s.name, "consumer", one, "next", loss.kept+1)
			s.save(c, nil, progressValue+one)
		}
	}
	for _, name := range names {
		if one, _, ok := splitPartName(name); ok && parts[one] != nil && s.isUnusedPart(name) {
			s.saveSoon(c, name) // an earlier leader has ended before it deleted the part
		}
	}
	if loss.otherHistory {
		s.saveMovedBack(c, loss.kept)
	}
}

// saveMovedBack moves the sources and arrivals back to a sequence, and stores the election. The
// stream becomes active after that.
func (s *Stream) saveMovedBack(c stage.Context, kept uint64) {
	names := []string{electionValue}
	if s.sources.forgetBeyond(kept) {
		c.Log().Warn("stream: sources moved back: the log has lost copies", "stream", s.name, "next", kept+1)
		names = append(names, sourcesValue)
	}
	if s.arrivals.stored != "" {
		s.arrivals.stored = content.CutArrivals(s.arrivals.stored, kept+1)
		names = append(names, arrivalsValue)
	}
	s.save(c, func(c stage.Context) {
		s.saver.movingBack = false
		s.continueFollow(c)
	}, names...)
}

// partNames returns the names under which parts of a consumer are stored.
func partNames(k *consumer.Consumer, parts []string) []string {
	names := make([]string, len(parts))
	for i, part := range parts {
		names[i] = partValue + k.Name + "." + part
	}
	return names
}

// splitPartName reads what partNames has returned.
func splitPartName(name string) (consumer, part string, ok bool) {
	rest, ok := strings.CutPrefix(name, partValue)
	consumer, part, _ = strings.Cut(rest, ".")
	return consumer, part, ok
}

// isUnusedPart reports whether a name is that of a part which no consumer has.
func (s *Stream) isUnusedPart(name string) bool {
	one, part, ok := splitPartName(name)
	return ok && (s.consumers[one] == nil || !s.consumers[one].HasPart(part))
}

// save marks a value as changed. then is called when it is stored; it may be nil.
func (s *Stream) save(c stage.Context, then func(c stage.Context), names ...string) {
	v := &s.saver
	if v.dirty == nil {
		v.dirty = map[string]bool{}
	}
	for _, name := range names {
		v.dirty[name] = true
	}
	if then != nil {
		v.next = append(v.next, then)
	}
	s.sendState(c)
}

// saveSoon marks a value as changed that need not be stored at once.
func (s *Stream) saveSoon(c stage.Context, name string) {
	v := &s.saver
	if v.dirty == nil {
		v.dirty = map[string]bool{}
	}
	v.dirty[name] = true
	if !v.timer && v.request == 0 {
		v.timer = true
		c.After(lazySave, &saveLater{})
	}
}

// saveLater sends what has waited.
func (s *Stream) saveLater(c stage.Context) {
	s.saver.timer = false
	if s.active || s.saver.movingBack {
		s.sendState(c)
	}
}

// sendState sends what has changed, unless a request is under way.
func (s *Stream) sendState(c stage.Context) {
	v := &s.saver
	if v.request != 0 || len(v.dirty) == 0 && len(v.next) == 0 {
		return
	}
	at, exists := s.coordinator(c)
	if !exists {
		v.request = c.Ask(message.ControllerAt(c.Self().Node), &message.CreateTopics{Topics: []message.NewTopic{s.stateTopic(c)}}, saveTimeout)
		return
	}
	s.markChangedParts(c)
	v.sent = slices.Sorted(maps.Keys(v.dirty))
	m := &message.SaveStreamState{Partition: s.id, LeaderEpoch: s.leadership.LeaderEpoch, Entries: s.stateEntries(v.sent)}
	v.dirty = map[string]bool{}
	v.then = append(v.then, v.next...)
	v.next = nil
	v.request = c.Ask(at, m, saveTimeout)
}

// markChangedParts adds the changed parts of each dirty progress to the dirty values.
func (s *Stream) markChangedParts(c stage.Context) {
	v := &s.saver
	for _, name := range slices.Collect(maps.Keys(v.dirty)) {
		if one, ok := strings.CutPrefix(name, progressValue); ok && s.consumers[one] != nil {
			k := s.consumers[one]
			for _, part := range partNames(k, k.ChangedParts(c.Now(), cmp.Or(s.options.PartSequences, consumer.DefaultPartSequences))) {
				v.dirty[part] = true
			}
		}
	}
}

// stateEntries returns the present values with these names. The coordinator may store only the
// first entries of a large request. So a progress follows the parts that it needs. Unused parts are
// deleted last.
func (s *Stream) stateEntries(names []string) []message.StateEntry {
	var parts, others, unused []message.StateEntry
	for _, name := range names {
		switch one, part, isPart := splitPartName(name); {
		case s.isUnusedPart(name):
			unused = append(unused, message.StateEntry{Name: name, Deleted: true})
		case isPart:
			parts = append(parts, message.StateEntry{Name: name, Value: s.consumers[one].Part(part)})
		default:
			value, exists := s.stateValue(name)
			others = append(others, message.StateEntry{Name: name, Value: value, Deleted: !exists})
		}
	}
	return slices.Concat(parts, others, unused)
}

// coordinatorMissing handles that there is no coordinator yet, or not where it was expected.
func (s *Stream) coordinatorMissing(c stage.Context) {
	if c.Answers() != s.saver.request || s.saver.request == 0 {
		return
	}
	if !s.saver.loaded {
		s.saver.request = 0
		c.After(savePause, &followAgain{})
		return
	}
	s.stateSaved(c, message.CoordinatorNotAvailable)
}

// stateValue returns the present value with a name; exists is false if there is none any more.
func (s *Stream) stateValue(name string) (value string, exists bool) {
	switch {
	case name == electionValue:
		return strconv.Itoa(int(s.leadership.UncleanEpoch)), true
	case name == sourcesValue:
		s.sources[copiesEndKey] = s.content.NextSequence() - 1
		return s.sources.encode(), true
	case name == arrivalsValue && s.saver.movingBack:
		return s.arrivals.stored, true
	case name == arrivalsValue:
		return s.content.StoredArrivals(), true
	}
	one := name[len(consumerValue):]
	if name[:len(deletedValue)] == deletedValue {
		return s.deleted.value(name)
	}
	k := s.consumers[one]
	switch {
	case k == nil:
		return "", false
	case name[:len(consumerValue)] == consumerValue:
		return k.Definition(), true
	}
	return k.Progress(), true
}

// stateSaved takes the answer to a request, or that there was none.
func (s *Stream) stateSaved(c stage.Context, code message.Code) {
	v := &s.saver
	v.request = 0
	if code != message.OK {
		for _, name := range v.sent {
			v.dirty[name] = true
		}
		v.sent = nil
		c.After(savePause, &saveLater{})
		return
	}
	then := v.then
	v.sent = nil
	v.then = nil
	for _, f := range then {
		f(c)
	}
	s.sendState(c)
	s.advance(c)
}

// isSaved reports whether a consumer is stored. One in memory may be lost with its leader.
func isSaved(k *consumer.Consumer) bool { return !k.Config.MemoryStorage }
