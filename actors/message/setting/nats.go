package setting

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/persistence/subject"
)

// NoPrefix is the value of nats.prefix with which keys are whole subjects.
const NoPrefix = "."

// NATSHistory is the topic setting with the subjects that a stream's other settings no longer show.
const NATSHistory = "nats.history"

// escapedComma stands for a comma of a subject in nats.subjects, where commas separate subjects.
const escapedComma = `\x2C`

// Subjects returns the subjects in a value of nats.subjects.
func Subjects(value string) []string {
	all := Elements(value)
	for i, e := range all {
		all[i] = strings.ReplaceAll(e, escapedComma, ",")
	}
	return all
}

// JoinSubjects returns the value of nats.subjects for subjects.
func JoinSubjects(subjects []string) string {
	escaped := make([]string, len(subjects))
	for i, s := range subjects {
		escaped[i] = strings.ReplaceAll(s, ",", escapedComma)
	}
	return strings.Join(escaped, ",")
}

// Stream is the part of nats.stream that matters outside of the stream's own actors.
type Stream struct {
	// Shared is set if a Kafka client has made the topic.
	Shared bool `json:"shared"`
	// Restoring is set while the stream is made from a backup.
	Restoring bool `json:"restoring"`
	// HasPrefix is set if nats.prefix has the prefix even when it is empty.
	HasPrefix bool `json:"has_prefix"`
	Config    struct {
		Sealed    bool             `json:"sealed"`
		Retention string           `json:"retention"`
		Counter   bool             `json:"allow_msg_counter"`
		Mirror    *StreamOrigin    `json:"mirror"`
		Sources   []StreamOrigin   `json:"sources"`
		Transform *StreamTransform `json:"subject_transform"`
		MaxAge    time.Duration    `json:"max_age"`
		MaxBytes  int64            `json:"max_bytes"`
		// RefusesPerSubject is set if a full subject keeps its messages, and refuses new ones.
		RefusesPerSubject bool `json:"discard_new_per_subject"`
		AllowsSchedules   bool `json:"allow_msg_schedules"`
	} `json:"config"`
}

// StreamOrigin is a stream that another one copies.
type StreamOrigin struct {
	Name string `json:"name"`
}

// StreamTransform is how a stream maps the subjects of published messages.
type StreamTransform struct {
	Source      string `json:"src"`
	Destination string `json:"dest"`
}

// IsBucket reports by a topic's name and its value of nats.subjects whether NATS clients use it as
// a key-value bucket or an object store.
func IsBucket(topic, subjects string) bool {
	return strings.HasPrefix(topic, "KV_") && strings.Contains(subjects, "$KV.") ||
		strings.HasPrefix(topic, "OBJ_") && strings.Contains(subjects, "$O.")
}

// ParseStream reads a value of nats.stream. A topic without one is shared.
func ParseStream(value string) (s Stream) {
	if value == "" || json.Unmarshal([]byte(value), &s) != nil {
		return Stream{Shared: true}
	}
	return s
}

// KeepStreamLimits raises an inherited retention that would delete messages before the limits of
// the topic's stream. The controller refuses such values, but it does not see the configuration
// files of other nodes, or their changes. own are the topic's overrides.
func (t *Topic) KeepStreamLimits(own map[string]string) {
	c := ParseStream(t.NATSStream).Config
	keep := func(name string, retention *int64, limit int64) {
		switch {
		case own[name] != "" || *retention < 0:
		case c.Sealed:
			*retention = -1
		default:
			*retention = max(*retention, limit)
		}
	}
	keep("retention.ms", &t.RetentionMillis, c.MaxAge.Milliseconds())
	keep("retention.bytes", &t.RetentionBytes, c.MaxBytes)
}

// KeyPrefix returns what subjects have before the record key, by the values of nats.prefix,
// nats.subjects and nats.stream.
func KeyPrefix(prefix, subjects, stream string) subject.Prefix {
	switch {
	case prefix == NoPrefix:
		return ""
	case prefix != "" || ParseStream(stream).HasPrefix:
		return subject.Prefix(prefix)
	}
	return subject.PrefixOf(Subjects(subjects))
}

// validateSubjects refuses elements that are no subjects or overlap.
func validateSubjects(name string, elements []string) string {
	for _, e := range elements {
		if !subject.Valid(e) {
			return name + ": " + e + " is no subject. Write tokens with dots between them, as in orders.> or orders.eu.*"
		}
	}
	if later, earlier, found := subject.FindPair(elements, nil); found {
		return name + ": " + elements[earlier] + " and " + elements[later] + " overlap"
	}
	return ""
}

// validatePrefix refuses what cannot come before a record key.
func validatePrefix(name string, value []string) string {
	if p := value[0]; p != "" && p != NoPrefix && !(strings.HasSuffix(p, ".") && subject.Literal(strings.TrimSuffix(p, "."))) {
		return name + ": " + p + " is no beginning of a subject. Write whole tokens with a dot at the end, as in orders."
	}
	return ""
}

// validateStream refuses what is no JSON object.
func validateStream(name string, value []string) string {
	var object map[string]json.RawMessage
	if value[0] != "" && json.Unmarshal([]byte(value[0]), &object) != nil {
		return name + " is no JSON object"
	}
	return ""
}
