package delivery

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

func TestEachEditionReadsHeadersAsItsRelease(t *testing.T) {
	const delays, ttl, priority = "share.delay.max.ms=5000", "share.record.ttl.ms=9000", "share.priority.enable=true"
	const formats, unreadable = "share.header.formats=printed", "share.delay.unreadable=refuse"
	ignored := Marks{Priority: 4, Malformed: 1}
	held := Marks{Priority: 4, Malformed: 1, Due: farthest, Fault: UnreadableTime}
	due := func(millis int64) Marks { return Marks{Priority: 4, Due: epoch + millis} }
	expires := func(millis int64) Marks { return Marks{Priority: 4, Expiry: epoch + millis} }
	for _, c := range []struct {
		settings, header, value string
		in04, in05              Marks
		// adopts gives edition 0.4 the result of 0.5.
		adopts string
	}{
		{delays, "delay-ms", "", unmarked, unmarked, ""},
		{delays, "deliver-at", ` "" `, unmarked, unmarked, ""},
		{ttl, "ttl-ms", "", expires(9000), expires(9000), ""},
		{delays, "delay-ms", `"70"`, due(70), due(70), ""},
		{delays, "deliver-at", "2027-01-15T08:00:01Z", due(1000), due(1000), ""},
		{delays, "delay-ms", "None", ignored, held, unreadable},
		{delays, "deliver-at", "null", ignored, held, unreadable},
		{delays, "delay-ms", "1d", ignored, held, formats + " " + unreadable},
		{"share.delay.max.ms=-1 share.header.formats=all", "delay-ms", "1d", due(86_400_000), due(86_400_000), ""},
		{delays, "delay-ms", "PT1S", ignored, due(1000), formats},
		{delays, "deliver-at", "1800000001", unmarked, due(1000), formats},
		{delays, "delay-ms", "6000", due(5000), Marks{Priority: 4, Due: epoch + 6000, Fault: DistantTime},
			"share.delay.too.long=refuse"},
		{ttl, "ttl-ms", "1s", Marks{Priority: 4, Malformed: 1, Expiry: epoch + 9000}, expires(1000), formats},
		{priority, "priority", "100", ignored, Marks{Priority: 31}, "share.priority.out.of.range=clamp"},
		{priority, "priority", "-1", ignored, Marks{}, "share.priority.out.of.range=clamp"},
		{priority, "priority", "9.0", ignored, Marks{Priority: 9}, formats},
		{priority, "delay-ms", "70", unmarked, due(70), "share.delay.max.ms=-1"},
	} {
		check := func(level int, more string, want Marks) {
			own := map[string]string{}
			for pair := range strings.FieldsSeq(c.settings + " " + more) {
				name, value, _ := strings.Cut(pair, "=")
				own[name] = value
			}
			rules := setting.ShareFrom("g", setting.WithoutEdition(own, level), setting.Layers{}).Index
			if got := Scan(jobsWith(t, "troupe-"+c.header, c.value), rules, epoch).Entries[0].Marks; got != want {
				t.Errorf("%s=%s at level %d with %v: got %+v, want %+v", c.header, c.value, level, own, got, want)
			}
		}
		check(4, "", c.in04)
		check(5, "", c.in05)
		check(6, "", c.in05)
		check(6, "share.edition=0.4", c.in04)
		check(6, "share.edition=0.4 "+c.adopts, c.in05)
	}
}
