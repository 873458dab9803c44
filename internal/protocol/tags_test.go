package protocol

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestField(t *testing.T) {
	var tags kmsg.Tags
	tags.Set(LevelsTag, nil)
	tags.Set(RestoreTag, []byte("{}"))
	for _, c := range []struct {
		tag   uint32
		value string
		found bool
	}{{10_000, "", true}, {10_300, "{}", true}, {10_301, "", false}} {
		if value, found := Field(&tags, c.tag); string(value) != c.value || found != c.found {
			t.Errorf("Field(%d) = %q, %v, want %q, %v", c.tag, value, found, c.value, c.found)
		}
	}
}

// TestPayloadsKeepTheirJSON holds the names that clients of other releases read.
func TestPayloadsKeepTheirJSON(t *testing.T) {
	levels := ClusterLevels{Level: 3, Nodes: map[int32]Release{1: {Version: "v", Level: 4, Hold: 3}}}
	progress := GroupProgress{Members: map[string]MemberProgress{"m": {Silent: 1, Session: 2, Assigned: 3, Step: StepJoin}},
		Offsets: map[string]map[int32]OffsetProgress{"t": {0: {Unchanged: 4, Interval: 5}}}}
	for want, got := range map[string][]byte{
		`{"level":3,"nodes":{"1":{"version":"v","level":4,"hold":3}}}`: levels.Encode(),

		`{"members":{"m":{"silent":1,"session":2,"assigned":3,"step":"join"}},"offsets":{"t":{"0":{"unchanged":4,"interval":5}}}}`: progress.Encode(),
	} {
		if string(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
