package image

import (
	"encoding/json"
	"iter"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/internal/sorted"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// StreamSettings are the topic settings that a JetStream stream is made from.
var StreamSettings = [...]string{"nats.stream", "nats.subjects", "nats.prefix", setting.NATSHistory}

// streamIndex is derived from the settings of topics, so that a request about one stream need not
// visit the others.
type streamIndex struct {
	// topics has the names of the topics that NATS clients see. Deleted topics are not among them.
	topics sorted.Map[bool]
	// subjects has their nats.subjects.
	subjects Filters[string]
	// copies relates a topic to the stored topics whose streams copy it.
	copies relation
	// changes is the latest change of StreamSettings; nil: there was none.
	changes *streamChange
}

// streamChange is an element of a list that images share with their predecessors.
type streamChange struct {
	topic string
	// previous is nil where the list was cut, and length counts from there.
	previous *streamChange
	length   int
}

// streamChangesMin is the least length at which the list is cut. It may also be as long as the
// number of streams, so that visiting all streams after a cut adds a constant cost to each change.
const streamChangesMin = 1000

// indexStream follows a change of a topic's overrides.
func (d *Draft) indexStream(topic string, before, after Overrides) {
	if !slices.ContainsFunc(StreamSettings[:], func(name string) bool { return before[name] != after[name] }) {
		return
	}
	x := &d.image.streams
	if before["nats.stream"] != after["nats.stream"] {
		unshare(&x.copies.pairs, &d.copied.copies)
		for _, origin := range originsOf(before) {
			x.copies.set(origin, topic, false)
		}
		for _, origin := range originsOf(after) {
			x.copies.set(origin, topic, true)
		}
	}
	if protocol.IsAlias(topic) {
		return
	}
	unshare(&x.topics, &d.copied.streams)
	if after.IsStream() {
		x.topics.Set(topic, true)
	} else {
		x.topics.Delete(topic)
	}
	if before["nats.subjects"] != after["nats.subjects"] {
		for _, filter := range setting.Subjects(before["nats.subjects"]) {
			x.subjects = x.subjects.Without(filter, topic)
		}
		for _, filter := range setting.Subjects(after["nats.subjects"]) {
			x.subjects = x.subjects.With(filter, topic)
		}
	}
	if last := x.changes; last != nil && last.length < max(streamChangesMin, x.topics.Len()) {
		x.changes = &streamChange{topic, last, last.length + 1}
	} else {
		x.changes = &streamChange{topic, nil, 1}
	}
}

// IsStream reports whether NATS clients see a topic with these overrides.
func (o Overrides) IsStream() bool { return o["nats.stream"] != "" || o["nats.subjects"] != "" }

// TopicOfStream returns the topic that a stream's name stands for.
func TopicOfStream(stream string) string {
	name, _, _ := strings.Cut(stream, ":")
	return strings.ReplaceAll(name, "%2E", ".")
}

// originsOf returns the topics that a stream names as its mirror or its sources.
func originsOf(own Overrides) (topics []string) {
	var s setting.Stream
	_ = json.Unmarshal([]byte(own["nats.stream"]), &s) // a topic may have none
	if s.Config.Mirror != nil {
		topics = append(topics, TopicOfStream(s.Config.Mirror.Name))
	}
	for _, source := range s.Config.Sources {
		topics = append(topics, TopicOfStream(source.Name))
	}
	return topics
}

// Streams returns the names of the topics that NATS clients see, in order.
func (i *Image) Streams() iter.Seq[string] {
	return func(yield func(string) bool) {
		i.streams.topics.Ascend("", func(topic string, _ bool) bool { return yield(topic) })
	}
}

// StreamsChangedSince returns the Streams of either image whose StreamSettings may differ between
// them, in order. It usually costs as much as the changes. The images need not be related.
func (i *Image) StreamsChangedSince(earlier *Image) (topics []string) {
	at := i.streams.changes
	for ; at != nil && at != earlier.streams.changes; at = at.previous {
		topics = append(topics, at.topic)
	}
	if at == nil {
		topics = slices.AppendSeq(slices.Collect(i.Streams()), earlier.Streams())
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// CopiesOf returns the names of the stored topics whose streams have a stream of a topic as their
// mirror or as a source, in order.
func (i *Image) CopiesOf(topic string) []string { return i.streams.copies.of(topic) }

// StreamsTaking returns the Streams with a subject that overlaps with one of the filters, in order.
func (i *Image) StreamsTaking(filters ...string) (topics []string) {
	for _, filter := range filters {
		i.streams.subjects.VisitOverlapping(filter, func(topic string) { topics = append(topics, topic) })
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// lookupsMax limits the subjects that are looked up one by one. A wildcard can visit all streams.
const lookupsMax = 32

// OverlappingSubjects finds one of a topic's subjects that overlaps with another topic's. owner is
// that topic; empty: there is none.
func (i *Image) OverlappingSubjects(topic string, subjects []string) (own, theirs, owner string) {
	filters := subjects
	if len(filters) > lookupsMax {
		filters = []string{">"}
	}
	var all, owners []string
	for _, other := range i.StreamsTaking(filters...) {
		if other == topic {
			continue
		}
		for _, s := range setting.Subjects(i.Config(message.ResourceTopic, other)["nats.subjects"]) {
			all = append(all, s)
			owners = append(owners, other)
		}
	}
	if mine, other, found := subject.FindOverlap(subjects, all); found {
		return subjects[mine], all[other], owners[other]
	}
	return "", "", ""
}
