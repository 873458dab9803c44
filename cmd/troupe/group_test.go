package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/sdk/admin"
)

func TestParsePosition(t *testing.T) {
	for text, want := range map[string]admin.Position{
		"start": admin.AtStart(), "end": admin.AtEnd(), "17": admin.AtOffset(17), "+3": admin.ShiftBy(3), "-3": admin.ShiftBy(-3),
		"2026-11-20T12:00:00Z": admin.AtTime(time.UnixMilli(1795176000000)),
	} {
		if got, err := parsePosition(text); err != nil || got != want {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "later", "-later", "+1h", "-1h", "+", "-", "--3"} {
		if got, err := parsePosition(text); err == nil {
			t.Errorf("%q: %+v", text, got)
		}
	}
}

func TestGroupsAreShown(t *testing.T) {
	s := detailsOf(&admin.Group{Name: "g", Lag: 30, LagSeconds: 3, Partitions: []admin.PartitionLag{{Topic: "t", Err: errors.New("lost")}}})
	var out bytes.Buffer
	if err := s.print(&out); err != nil || !strings.Contains(out.String(), "lag at least 30 records, at least 3.0 s") {
		t.Errorf("%v:\n%s", err, out.String())
	}
	const want = `{"group":"g","state":"","protocol_type":"","protocol":"","coordinator":0,"members":null,"lag":30,"lag_seconds":3,` +
		`"lag_is_partial":true,` +
		`"partitions":[{"topic":"t","partition":0,"committed":null,"end":null,"lag":null,"lag_seconds":null,"problem":"lost"}]}`
	if got, err := json.Marshal(s); err != nil || string(got) != want {
		t.Errorf("%s, %v", got, err)
	}
}

func TestAssignmentsAsText(t *testing.T) {
	if got := formatPartitions(map[string][]int32{"b": {0}, "a": {1, 2}}, "/"); got != "a/1,2 b/0" {
		t.Error(got)
	}
	if got := formatPartitions(nil, "/"); got != "" {
		t.Error(got)
	}
}

// A member is done when all its partitions are read up to where they ended at the start, but not
// before it was assigned any. A limit on the number of records ends it in any case.
func TestWhenMembersAreDone(t *testing.T) {
	b := &offsets.Bounds{Topic: "t", End: kadm.ListedOffsets{"t": {0: {Offset: 5}, 1: {Offset: 9}}}}
	now := time.Now()
	for name, c := range map[string]struct {
		m    *groupConsumer
		want bool
	}{
		"goes on":       {&groupConsumer{recordPrinter: &recordPrinter{}, joined: now, nextOffsets: map[int32]int64{0: 9}}, false},
		"not joined":    {&groupConsumer{recordPrinter: &recordPrinter{}, bounds: b}, false},
		"behind":        {&groupConsumer{recordPrinter: &recordPrinter{}, bounds: b, joined: now, nextOffsets: map[int32]int64{0: 5, 1: 8}}, false},
		"not known":     {&groupConsumer{recordPrinter: &recordPrinter{}, bounds: b, joined: now, nextOffsets: map[int32]int64{0: -1}}, false},
		"at the end":    {&groupConsumer{recordPrinter: &recordPrinter{}, bounds: b, joined: now, nextOffsets: map[int32]int64{0: 5, 1: 12}}, true},
		"has nothing":   {&groupConsumer{recordPrinter: &recordPrinter{}, bounds: b, joined: now}, false},
		"gets nothing":  {&groupConsumer{recordPrinter: &recordPrinter{}, bounds: b, joined: now.Add(-time.Minute)}, true},
		"has enough":    {&groupConsumer{recordPrinter: &recordPrinter{limited: true}}, true},
		"wants another": {&groupConsumer{recordPrinter: &recordPrinter{limited: true, remaining: 1}, joined: now}, false},
	} {
		if got := c.m.done(); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
