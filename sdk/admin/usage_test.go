package admin

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestAdviceNamesWhatSavesMostOfTheTrafficBetweenRacks(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		racks string
		each  vitals.RackTraffic
		want  string
	}{
		{"abc", vitals.RackTraffic{Produce: 3 * mib, Replication: 6 * mib, FetchWithoutRack: 3 * mib}, ""},
		{"abc", vitals.RackTraffic{Produce: 3 * mib, Replication: 6 * mib, FetchWithoutRack: 36 * mib},
			"Fetching from followers would save about 75 % of the 96 MiB/s"},
		{"aaa", vitals.RackTraffic{Produce: 3 * mib, FetchWithoutRack: 36 * mib}, ""},
		{"abc", vitals.RackTraffic{Produce: 3 * mib, Replication: 6 * mib, QueueFetch: 36 * mib}, ""},
		{"abc", vitals.RackTraffic{Produce: 30 * mib, Replication: 60 * mib, Compressible: 24 * mib},
			"Compression would save about 80 %"},
		{"abc", vitals.RackTraffic{Produce: 300, FetchWithoutRack: 3000, Compressible: 290}, ""},
	} {
		f := healthyFacts()
		for i, v := range f.reports() {
			v.Rack = c.racks[i : i+1]
			v.Racks = c.each
		}
		got := ""
		for _, found := range adviseOnCrossRackTraffic(f.reports()) {
			got += found.Summary
		}
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
