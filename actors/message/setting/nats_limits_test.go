package setting

import "testing"

func TestInheritedRetentionKeepsStreamLimits(t *testing.T) {
	const limits = `{"shared":true,"config":{"max_age":5000000000,"max_bytes":700}}`
	for name, c := range map[string]struct {
		own             map[string]string
		inherited, want [2]int64 // milliseconds and bytes
	}{
		"shorter":   {map[string]string{"nats.stream": limits}, [2]int64{1000, 100}, [2]int64{5000, 700}},
		"longer":    {map[string]string{"nats.stream": limits}, [2]int64{9000, -1}, [2]int64{9000, -1}},
		"no limits": {map[string]string{"nats.subjects": "a"}, [2]int64{1000, 100}, [2]int64{1000, 100}},
		"chosen": {map[string]string{"nats.stream": limits, "retention.ms": "1000"},
			[2]int64{1000, 100}, [2]int64{1000, 700}},
		"sealed": {map[string]string{"nats.stream": `{"config":{"sealed":true}}`},
			[2]int64{1000, 100}, [2]int64{-1, -1}},
	} {
		topic := Topic{NATSStream: c.own["nats.stream"]}
		topic.RetentionMillis = c.inherited[0]
		topic.RetentionBytes = c.inherited[1]
		topic.KeepStreamLimits(c.own)
		if got := [2]int64{topic.RetentionMillis, topic.RetentionBytes}; got != c.want {
			t.Errorf("%s: the retention is %v, want %v", name, got, c.want)
		}
	}
}
