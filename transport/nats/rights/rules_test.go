package rights

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

func takes(topic string, subjects *string) *message.ConfigRecord {
	of := message.Resource{Kind: message.ResourceTopic, Name: topic}
	return &message.ConfigRecord{Resource: of, Key: "nats.subjects", Value: subjects}
}

func TestRulesFollowStreamsAndLeaveEarlierRulesAlone(t *testing.T) {
	img := streams("kept", "moved", "gone")
	before := NewRules(policy("false"), false).For(img)
	after := before.For(with(img, takes("moved", new("other.>")), takes("gone", nil), takes("new", new("new.>"))))
	unrelated := after.For(streams("gone"))
	for s, want := range map[string][3]bool{"kept.a": {true, true, false}, "moved.a": {true, false, false},
		"other.a": {false, true, false}, "gone.a": {true, false, true}, "new.a": {false, true, false}} {
		if got := [3]bool{before.stores(s), after.stores(s), unrelated.stores(s)}; got != want {
			t.Errorf("%s is stored before, after and in another image: %v, want %v", s, got, want)
		}
	}
}

func TestNewStreamCostsTheSameBesideMany(t *testing.T) {
	allocations := func(count int) float64 {
		var records []message.MetadataRecord
		for n := range count {
			records = append(records, takes(fmt.Sprint("s", n), new(fmt.Sprint("s", n, ".>"))))
		}
		img := with(image.Empty(), records...)
		rules, next := NewRules(policy("false"), false).For(img), with(img, takes("new", new("new.>")))
		return testing.AllocsPerRun(5, func() { rules.For(next) })
	}
	if few, many := allocations(9), allocations(900); many > 2*few {
		t.Errorf("the rules for a new stream take %v allocations beside 9 streams, and %v beside 900", few, many)
	}
}

func TestListNeedsEveryStream(t *testing.T) {
	const describe = kmsg.ACLOperationDescribe
	img := streams("orders", "secret")
	for _, c := range []struct {
		rules []message.MetadataRecord
		want  bool
	}{
		{[]message.MetadataRecord{rule(true, read, "*")}, true},
		{[]message.MetadataRecord{rule(true, read, "*"), rule(false, describe, "secret")}, false},
		{[]message.MetadataRecord{rule(true, read, "*"), rule(false, describe, "no stream")}, true},
		{[]message.MetadataRecord{prefixed(rule(true, read, "*"))}, false},
	} {
		if got := clientOf(with(img, c.rules...), "false").list().Allowed; got != c.want {
			t.Errorf("with %+v last, the list is allowed: %v", c.rules[len(c.rules)-1], got)
		}
	}
}
