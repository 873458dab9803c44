package metadata

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
)

func TestWhichStreamsCanBeTiered(t *testing.T) {
	tiered := func(o image.Overrides) image.Overrides { return o.With("remote.storage.enable", new(" TRUE")) }
	plain := image.Overrides{"nats.stream": `{"config":{}}`}
	counter := image.Overrides{"nats.stream": `{"config":{"allow_msg_counter":true}}`}
	bucket := plain.With("cleanup.policy", new("compact,delete"))
	for name, one := range map[string]struct {
		own, next image.Overrides
		refused   bool
	}{
		"a stream":                     {plain, tiered(plain), false},
		"a Kafka client's topic":       {nil, tiered(image.Overrides{"nats.subjects": "a.>"}), false},
		"counters":                     {counter, tiered(counter), true},
		"counters that are not tiered": {nil, counter, false},
		"a bucket":                     {bucket, tiered(bucket), true},
		"a stream becomes compacted":   {tiered(plain), tiered(bucket), true},
		"both from an earlier release": {tiered(counter), tiered(counter), false},
	} {
		if err := checkTieredStream(one.own, one.next); (err != nil) != one.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
