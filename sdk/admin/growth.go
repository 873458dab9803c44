package admin

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// GrowthPreview lists the readers and features that rely on each key of a topic staying in its
// partition.
type GrowthPreview struct {
	Topic string `json:"topic"`
	// Partitions is the current number of partitions; 0 if it is unknown.
	Partitions int            `json:"partitions"`
	Dependents []KeyDependent `json:"dependents"`
	// Unknown has a sentence for each part that could not be checked.
	Unknown []string `json:"unknown"`
}

// KeyDependent is something that more partitions can harm.
type KeyDependent struct {
	// Kind is "compaction", "capture", "sink", "queue", "application" or "nats".
	Kind string `json:"kind"`
	// Name is the group of a reader, and otherwise the topic.
	Name string `json:"name"`
	// Harm has sentences that name the dependent, and say what happens to it.
	Harm string `json:"harm"`
}

// Warnings returns the harms, followed by the parts that could not be checked.
func (p GrowthPreview) Warnings() (all []string) {
	for _, d := range p.Dependents {
		all = append(all, d.Harm)
	}
	return append(all, p.Unknown...)
}

// growthFacts are the facts of a topic from which its preview is made.
type growthFacts struct {
	topic      string
	partitions int
	// isEmpty is set if the topic is known to have no records.
	isEmpty  bool
	settings settingMap
	// hasKeys and hasChangeEvents describe a sample of the newest records.
	hasKeys, hasChangeEvents bool
	// keepsStarts is set if the cluster starts groups at the beginning of added partitions.
	keepsStarts bool
	readers     []keyReader
	unknown     []string
}

// keyReader is a group with the topics that it reads.
type keyReader struct {
	*Group
	topics       []string
	isKeyOrdered bool
}

// The harms of more partitions. Each takes the name of the dependent.
const (
	compactionHarm = "The topic %s is compacted: a key's old value stays in its old partition, so deleted keys " +
		"and old values can reappear in tables. Copy the records to a new topic instead."
	captureHarm = "The topic %s has the change events of a database capture (CDC): a row's new changes can be " +
		"read before its old ones, also in every later replay."
	sinkHarm = "The sink connector with the group %s reads the topic: if it upserts or deletes by key, an old row " +
		"can replace a newer one, unless it keeps the key order as Troupe's sinks do. Hold the producers until it has no lag."
	queueHarm = "More partitions break the key order of the queue %s: a key's new jobs can overtake its " +
		"unfinished ones. Hold the producers until those are done."
	applicationHarm = "The stream application %s reads the topic: if that feeds a store or a join directly, " +
		"keys no longer find their state, and the application needs a reset."
	internalTopicHarm = "Judging by its name, %s belongs to a stream application, whose tasks and stores rely on " +
		"the number of partitions."
	skipHarm = "If the consumers of %s have auto.offset.reset=latest, they skip the records that reach a new " +
		"partition before they notice it."
	streamNameHarm = "With several partitions, NATS clients no longer find the stream %s. " +
		"They must read %[1]s:0, %[1]s:1 and so on, each with its own consumers."
	streamKeysHarm = "Subjects of the NATS stream %s move to new partitions, which have no consumers yet. " +
		"Stop the publishers first: a message that is published during the change can be stored twice, or not at all."
)

func (f *growthFacts) preview() GrowthPreview {
	p := GrowthPreview{Topic: f.topic, Partitions: f.partitions, Dependents: []KeyDependent{},
		Unknown: append([]string{}, f.unknown...)}
	if strings.Contains(f.settings["cleanup.policy"], "compact") && !f.isEmpty {
		p.add("compaction", f.topic, compactionHarm)
	}
	if f.hasChangeEvents {
		p.add("capture", f.topic, captureHarm)
	}
	if f.settings["nats.subjects"] != "" || f.settings["nats.stream"] != "" {
		if f.partitions == 1 {
			p.add("nats", f.topic, streamNameHarm)
		}
		p.add("nats", f.topic, streamKeysHarm)
	}
	for _, suffix := range []string{"-changelog", "-repartition", "-topology"} {
		if strings.HasSuffix(f.topic, suffix) {
			p.add("application", f.topic, internalTopicHarm)
		}
	}
	others := p.addReaders(f.readers)
	const keyed = "The records have keys, and it is unknown whether %s on their order."
	if f.hasKeys && len(others) > 0 {
		p.Unknown = append(p.Unknown, fmt.Sprintf(keyed, "the consumers of "+text.List(others)+" rely"))
	} else if f.hasKeys && len(p.Dependents) == 0 {
		p.Unknown = append(p.Unknown, fmt.Sprintf(keyed, "a reader without a group relies"))
	}
	if len(others) > 0 && !f.keepsStarts {
		p.Unknown = append(p.Unknown, fmt.Sprintf(skipHarm, text.List(others)))
	}
	return p
}

func (p *GrowthPreview) add(kind, name, harm string) {
	p.Dependents = append(p.Dependents, KeyDependent{kind, name, fmt.Sprintf(harm, name)})
}

// addReaders adds the topic's groups that depend on keys, and returns the groups that it cannot
// judge.
func (p *GrowthPreview) addReaders(readers []keyReader) (others []string) {
	for _, g := range readers {
		switch {
		case !slices.Contains(g.topics, p.Topic):
		case g.isKeyOrdered:
			p.add("queue", g.Name, queueHarm)
		case g.Type == shareKind:
		case g.Streams || g.Type == streamsKind || g.Protocol == "stream":
			p.add("application", g.Name, applicationHarm)
		case strings.HasPrefix(g.Name, "connect-"):
			p.add("sink", g.Name, sinkHarm)
		default:
			others = append(others, text.Clip(g.Name, 60))
		}
	}
	return others
}

// isChangeEvent recognizes Debezium's format by its headers, or by its envelope in JSON.
func isChangeEvent(r *kgo.Record) bool {
	isMark := func(h kgo.RecordHeader) bool { return strings.HasPrefix(h.Key, "__debezium.") }
	has := func(field string) bool { return bytes.Contains(r.Value, []byte(`"`+field+`":`)) }
	return slices.ContainsFunc(r.Headers, isMark) || (has("op") && has("source") && has("after"))
}
