package config

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/persistence/subject"
)

// A stream that had no subjects keeps whole subjects as keys when it gets some. Earlier versions
// used the beginning of the new subjects for the records after that, and did not note it.
func TestPrefixOfLaterSubjects(t *testing.T) {
	mirror := Definition{Stream: server.StreamConfig{Name: "M", Mirror: &server.StreamSource{Name: "O"}}}
	if err := CheckStream(&mirror.Stream, noStreams); err != nil {
		t.Fatal(err)
	}
	values := map[string]string{}
	for _, e := range mirror.TopicConfigs() {
		values[e.Name] = *e.Value
	}
	for stream, want := range map[string]subject.Prefix{values["nats.stream"]: "", `{"config":{"name":"M"}}`: "m."} {
		topic := setting.Topic{NATSStream: stream, NATSSubjects: "m.*", NATSPrefix: values["nats.prefix"]}
		if d := FromTopic("M", &topic, 1); d.Prefix != want {
			t.Errorf("%s: the prefix is %q, want %q", stream, d.Prefix, want)
		}
	}
}
