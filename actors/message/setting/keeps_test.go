package setting

import "testing"

func TestDeletesMore(t *testing.T) {
	type values = map[string]string
	stream := func(fields string) values { return values{"nats.stream": `{"config":{` + fields + `}}`} }
	for _, c := range []struct {
		more, less values
		want       string
	}{
		{values{"retention.ms": "0"}, values{"retention.ms": "-1"}, "retention.ms"},
		{nil, values{"retention.ms": "999999999999"}, "retention.ms"},
		{values{"retention.bytes": "1000"}, nil, "retention.bytes"},
		{values{"cleanup.policy": "compact,delete"}, nil, "cleanup.policy"},
		{values{"cleanup.policy": "compact,delete"}, values{"cleanup.policy": "compact"}, "cleanup.policy"},
		{values{"cleanup.policy": "compact"}, values{"cleanup.policy": "compact", "min.compaction.lag.ms": "5"}, "min.compaction.lag.ms"},
		{values{"cleanup.policy": "compact", "delete.retention.ms": "5"}, values{"cleanup.policy": "compact"}, "delete.retention.ms"},
		{values{"cleanup.policy": "compact", "retention.ms": "5"}, values{"cleanup.policy": "compact"}, ""},
		{stream(`"max_msgs":5`), stream(`"max_msgs":-1`), "nats.stream"},
		{stream(`"max_bytes":5`), stream(`"max_bytes":6`), "nats.stream"},
		{stream(`"max_age":5`), stream(`"max_age":0`), "nats.stream"},
		{stream(`"max_msgs_per_subject":5`), nil, "nats.stream"},
		{stream(`"retention":"interest"`), stream(`"retention":"limits"`), "nats.stream"},
		{stream(`"description":"a"`), stream(`"description":"b"`), ""},
	} {
		more, less := TopicFrom(c.more, Layers{}), TopicFrom(c.less, Layers{})
		if got, back := more.DeletesMore(&less), less.DeletesMore(&more); got != c.want || back != "" {
			t.Errorf("%v against %v: %q and back %q, want %q and none", c.more, c.less, got, back, c.want)
		}
	}
}
