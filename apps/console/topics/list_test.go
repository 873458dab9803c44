package topics

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestStreamKeeps(t *testing.T) {
	for stream, want := range map[string]string{
		``: "unlimited",
		`{"config":{"retention":"limits","max_msgs":-1,"max_bytes":-1}}`: "unlimited",
		`{"config":{"max_age":3600000000000,"max_msgs":5}}`:              "1 h, 5 messages",
		`{"config":{"retention":"workqueue"}}`:                           "until acknowledged",
	} {
		topic := &admin.Topic{Settings: map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "nats.stream": stream}}
		if got := policy(topic).Text; got != want {
			t.Errorf("%s keeps %q, want %q", stream, got, want)
		}
	}
}
