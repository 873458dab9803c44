package content

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe-broker/troupe/persistence/index"
)

func TestSubjectCountsHavePages(t *testing.T) {
	c := New(server.StreamConfig{}, 1, index.Files{})
	for i := range uint64(100) {
		c.Apply(&Record{Sequence: i + 1, Subject: fmt.Sprintf("k.%02d", i*7%50)}, Discard)
	}
	c.Apply(&Record{Sequence: 101, Subject: "other"}, Discard)
	for offset, want := range map[int]string{0: "k.00 k.01 k.02", 7: "k.07 k.08 k.09", 49: "k.49", 50: "", -2: "k.00", math.MaxInt: "", math.MinInt: ""} {
		page, total := c.SubjectCounts("k.*", offset, 3)
		if got := strings.Join(slices.Sorted(maps.Keys(page)), " "); got != want || total != 50 {
			t.Errorf("from %d: %q of %d, want %q", offset, got, total, want)
		}
		for name, count := range page {
			if count != 2 {
				t.Errorf("%s has %d messages", name, count)
			}
		}
	}
}
