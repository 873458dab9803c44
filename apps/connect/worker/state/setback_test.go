package state

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestWhereASinkContinuesInACopy(t *testing.T) {
	const own, none = lineagePrefix + "own", "no verdict"
	p, source := connect.Partition{Topic: "t"}, TopicID{1}
	for name, c := range map[string]struct {
		next     int64
		metadata string
		earlier  Gap
		end      CopyEnd
		want     string
	}{
		"a promotion":        {50, own, Gap{}, CopyEnd{"a", source, 50, true}, "at 50 note, gap 0"},
		"before the end":     {50, own, Gap{}, CopyEnd{"a", source, 60, false}, "at 50 note, gap 60"},
		"past the end":       {50, own, Gap{}, CopyEnd{"a", source, 40, false}, "at 40 note, gap 40"},
		"past a promotion":   {50, own, Gap{}, CopyEnd{"a", source, 40, true}, "at 40 note, gap 40"},
		"lost records held":  {30, own, Gap{}, CopyEnd{"a", source, 40, false}, "at 30 , gap 40"},
		"two failovers":      {50, own, Gap{causeFailover, 55}, CopyEnd{"a", source, 70, true}, "at 50 note, gap 55"},
		"an old failover":    {50, own, Gap{causeFailover, 20}, CopyEnd{"a", source, 70, false}, "at 50 note, gap 70"},
		"a copy of a copy":   {50, own, Gap{}, CopyEnd{"b", source, 60, false}, none},
		"another topic":      {50, own, Gap{}, CopyEnd{"a", TopicID{3}, 60, false}, none},
		"no copy":            {50, own, Gap{}, CopyEnd{}, none},
		"set by an operator": {50, "", Gap{}, CopyEnd{"a", source, 60, false}, none},
	} {
		stored := Progress{Next: c.next, Read: 50, Lineage: "own", TopicID: source, Epoch: new(int32(4)),
			Last: Last{49, 7}, State: []byte("note"), Gap: c.earlier, Cluster: "a"}
		offsets := SinkOffsets{map[connect.Partition]Progress{p: stored},
			map[connect.Partition]kadm.Offset{p: {At: 30, Metadata: c.metadata}}}
		got := none
		if v, ok := offsets.InCopy(p, source, c.end); ok {
			got = fmt.Sprintf("at %d %s, gap %d", v.Progress.Next, v.Progress.State, v.Progress.Gap.From)
			if max(v.Progress.Read, v.Progress.ReadEnd()) > c.end.Offset {
				t.Errorf("%s: %+v counts new records as read", name, v.Progress)
			}
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
