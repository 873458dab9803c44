package setting

import (
	_ "embed"
	"slices"
	"strings"
	"testing"
	"time"
)

// In every row, the default is valid, the synonyms exist, and the documentation is a sentence.
func TestTableIsValid(t *testing.T) {
	for scope := range scopeNames {
		all := All(Scope(scope))
		if len(all) == 0 {
			t.Errorf("no %s settings", Scope(scope))
		}
		for i, s := range all {
			if i > 0 && all[i-1].Name == s.Name {
				t.Errorf("%s is in the table twice", s.Name)
			}
			checkRow(t, s)
		}
	}
}

func checkRow(t *testing.T, s *Setting) {
	if !s.Null && s.Check(s.Default) != nil && s.Default != "" {
		t.Errorf("the default: %v", s.Check(s.Default))
	}
	for _, v := range s.SimValues {
		if err := s.Check(v); err != nil {
			t.Errorf("for the simulator: %v", err)
		}
	}
	for _, other := range s.Synonyms {
		if _, ok := Lookup(OfBroker, other.Name); !ok {
			t.Errorf("%s: its synonym %s is not in the table", s.Name, other.Name)
		}
	}
	if !strings.HasSuffix(s.Doc, ".") {
		t.Errorf("%s: %q is not a sentence", s.Name, s.Doc)
	}
	if s.NoEffect && len(s.SimValues) > 0 {
		t.Errorf("%s has no effect: the simulator does not need values for it", s.Name)
	}
}

// Tools show these texts, and scripts compare them literally (S135).
func TestErrorsHaveKafkasTexts(t *testing.T) {
	for _, c := range []struct{ name, value, want string }{
		{"cleanup.policy", "shred", "Invalid value shred for configuration cleanup.policy: String must be one of: compact, delete"},
		{"retention.ms", "-2", "Invalid value -2 for configuration retention.ms: Value must be at least -1"},
		{"retention.ms", "soon", "Invalid value soon for configuration retention.ms: Not a number of type LONG"},
		{"segment.bytes", "3000000000", "Invalid value 3000000000 for configuration segment.bytes: Not a number of type INT"},
		{"min.cleanable.dirty.ratio", "1.5", "Invalid value 1.5 for configuration min.cleanable.dirty.ratio: Value must be no more than 1"},
		{"preallocate", "yes", "Invalid value yes for configuration preallocate: Expected value to be either true or false"},
		{"foo", "1", "Unknown topic config name: foo"},
	} {
		s, err := Find(OfTopic, c.name)
		if err == nil {
			err = s.Check(c.value)
		}
		if err == nil || err.Error() != c.want {
			t.Errorf("%s=%s: got %v, want %s", c.name, c.value, err, c.want)
		}
	}
}

// APPEND and SUBTRACT are for lists only (S108).
func TestAlter(t *testing.T) {
	value := "compact"
	policy, _ := Lookup(OfTopic, "cleanup.policy")
	if next, keep, err := policy.Alter(Append, "delete", &value); next != "delete,compact" || !keep || err != nil {
		t.Errorf("append: %q %v %v", next, keep, err)
	}
	if next, _, err := policy.Alter(Append, "delete,compact", &value); next != "delete,compact" || err != nil {
		t.Errorf("append what is there: %q %v", next, err)
	}
	if next, _, err := policy.Alter(Subtract, "delete,compact", &value); next != "delete" || err != nil {
		t.Errorf("subtract: %q %v", next, err)
	}
	retention, _ := Lookup(OfTopic, "retention.ms")
	if _, _, err := retention.Alter(Append, "1", &value); err == nil {
		t.Error("append to a number is not refused")
	}
	if _, keep, err := retention.Alter(Delete, "1", nil); keep || err != nil {
		t.Error("delete does not remove")
	}
}

// The source is that of the effective synonym, and synonyms are in order of priority (S106).
func TestResolveFindsTheStrongestLayer(t *testing.T) {
	s, _ := Lookup(OfTopic, "retention.ms")
	l := Layers{Static: NewValues(map[string]string{"log.retention.hours": "2"})}
	check := func(r Resolved, value string, source Source, from ...string) {
		t.Helper()
		var names []string
		for _, o := range r.Origins {
			names = append(names, o.Name)
		}
		if *r.Value != value || r.Source != source || !slices.Equal(names, from) {
			t.Errorf("got %s from %d %v, want %s from %d %v", *r.Value, r.Source, names, value, source, from)
		}
	}
	check(l.Resolve(s, nil), "7200000", FromStaticConfig, "log.retention.hours", "log.retention.hours")
	l.Static = l.Static.With("log.retention.minutes", "1")
	check(l.Resolve(s, nil), "60000", FromStaticConfig, "log.retention.minutes", "log.retention.hours", "log.retention.hours")
	l.Cluster = map[string]string{"log.retention.ms": "5"}
	check(l.Resolve(s, nil), "5", FromAllBrokers, "log.retention.ms", "log.retention.minutes", "log.retention.hours", "log.retention.hours")
	l.Broker = map[string]string{"log.retention.ms": "4"}
	r := l.Resolve(s, map[string]string{"retention.ms": "-1"})
	check(r, "-1", FromTopic, "retention.ms", "log.retention.ms", "log.retention.ms", "log.retention.minutes", "log.retention.hours", "log.retention.hours")
}

func TestTopicFrom(t *testing.T) {
	l := Layers{Static: NewValues(map[string]string{"log.retention.hours": "-1", "message.max.bytes": "100", "log.durability": "replicated"})}
	got := TopicFrom(map[string]string{"cleanup.policy": "compact, delete", "segment.bytes": "1024"}, l)
	want := Topic{CleanupCompact: true, CleanupDelete: true, RetentionMillis: -1, RetentionBytes: -1, SegmentBytes: 1024,
		SegmentMillis: 604800000, MaxMessageBytes: 100, MinInsyncReplicas: 1, MinInsyncRacks: 1, TimestampBeforeMaxMillis: 1<<63 - 1,
		TimestampAfterMaxMillis: 3600000, Compression: "producer", GzipLevel: -1, Lz4Level: 9, ZstdLevel: 3,
		FlushMessages: 1<<63 - 1, FlushMillis: 1<<63 - 1, IndexIntervalBytes: 4096, FileDeleteDelayMillis: 60000,
		DeleteRetentionMillis: 86400000, MinCleanableDirtyRatio: 0.5, MaxCompactionLagMillis: 1<<63 - 1, ProducerExpiry: 24 * time.Hour, VerifyTransactions: true, CleanerBackoff: 15 * time.Second}
	want.AgesByArrival = true
	if got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestNearest(t *testing.T) {
	if near := Nearest(OfBroker, "log.retention.hour"); near != "log.retention.hours" {
		t.Errorf("near log.retention.hour: %q", near)
	}
	for name, want := range map[string]string{
		"retention.ms":                         "log.retention.ms", // a topic's, in a broker's file
		"delete.retention.ms":                  "log.cleaner.delete.retention.ms",
		"LOG_RETENTION-MS":                     "log.retention.ms",
		"zzzzzzzzzzzz":                         "",
		"client.quota.callback.static.produce": "", // a plugin's
	} {
		if near := Nearest(OfBroker, name); near != want {
			t.Errorf("near %s: %q, want %q", name, near, want)
		}
	}
}

func BenchmarkTopicFrom(b *testing.B) {
	l := Layers{Static: NewValues(nil)}
	for b.Loop() {
		TopicFrom(nil, l)
	}
}

func TestKafkaOnlySettingsAreNotInTheTable(t *testing.T) {
	if !slices.IsSorted(kafkaOnly) {
		t.Error("the list is not in ascending order")
	}
	for _, name := range kafkaOnly {
		if _, ok := Lookup(OfBroker, name); ok {
			t.Errorf("%s is in the table", name)
		}
	}
	if !KafkaOnly("zookeeper.connect") || !KafkaOnly("sasl.jaas.config") || KafkaOnly("log.retention.hour") {
		t.Error("KafkaOnly is wrong")
	}
}

//go:embed testdata/kafka-broker-settings.txt
var kafkaNames string

// The file has every broker setting of Kafka 3.0, 3.5, 3.9, 4.3 and 4.4. None of them may keep a
// server.properties from being read.
func TestEverySettingOfKafkaIsKnown(t *testing.T) {
	for _, name := range strings.Fields(kafkaNames) {
		if _, ok := Lookup(OfBroker, name); !ok && !KafkaOnly(name) {
			t.Errorf("%s is neither in the table nor in kafkaOnly", name)
		}
	}
}

func TestGroupsHoldOnlyTheBuiltInRetention(t *testing.T) {
	for _, name := range []string{"", "log.retention.hours", "log.retention.minutes", "log.retention.ms"} {
		l := Layers{Static: NewValues(map[string]string{name: "168"})}
		if TopicFrom(nil, l).HeldByGroups != (name == "") {
			t.Errorf("%q: wrong hold", name)
		}
	}
	off := TopicFrom(nil, Layers{Static: NewValues(map[string]string{Safeguards: "false"})})
	own := TopicFrom(map[string]string{"retention.ms": "1"}, Layers{})
	if off.HeldByGroups || off.AgesByArrival || own.HeldByGroups {
		t.Error("a hold applies without safeguards, or to a topic's own retention")
	}
}
