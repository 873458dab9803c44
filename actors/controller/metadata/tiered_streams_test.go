package metadata

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/image"
)

func TestStreamsCannotBeTiered(t *testing.T) {
	stream, tiered := image.Overrides{"nats.subjects": "a.>"}, image.Overrides{"remote.storage.enable": "true"}
	both := image.Overrides{"nats.subjects": "a.>", "remote.storage.enable": " TRUE"}
	for name, one := range map[string]struct {
		own, next image.Overrides
		refused   bool
	}{
		"a new topic":                     {nil, both, true},
		"a stream is tiered":              {stream, both, true},
		"a tiered topic becomes a stream": {tiered, both, true},
		"only a stream":                   {nil, stream, false},
		"only tiered":                     {nil, tiered, false},
		"both from an earlier release":    {both, both, false},
	} {
		if err := checkTieredStream(one.own, one.next); (err != nil) != one.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
