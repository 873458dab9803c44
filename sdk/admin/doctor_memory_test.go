package admin

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

func TestTheDoctorNamesAFullShareAndWhoFillsIt(t *testing.T) {
	requests := vitals.MemoryShare{Name: "requests", Holds: "requests", Bytes: 30 << 20, BytesMax: 32 << 20,
		Setting: "queued.max.request.bytes",
		Holders: []vitals.MemoryHolder{{Kind: "host", Name: "192.0.2.7", Bytes: 29 << 20}}}
	full := requests
	full.FullFor = time.Minute
	full.Effect = "they wait"
	for name, c := range map[string]struct {
		live  int64
		share vitals.MemoryShare
		want  []string
	}{
		"busy": {100 << 20, requests, nil},
		"full": {100 << 20, full,
			[]string{"is full, so they wait", "host 192.0.2.7 holds 29 MiB", "raise queued.max"}},
		"exceeded": {140 << 20, requests,
			[]string{"above its memory limit of 128 MiB", "requests has 30 MiB of 32 MiB"}},
	} {
		var said string
		report := &vitals.Memory{Live: c.live, Limit: 128 << 20, Shares: []vitals.MemoryShare{c.share}}
		for _, f := range checkNodeMemory(1, report) {
			said += f.Summary + strings.Join(f.Evidence, " ") + f.Remedy
		}
		if (said == "") != (c.want == nil) {
			t.Errorf("%s: the doctor says %q", name, said)
		}
		for _, want := range c.want {
			if !strings.Contains(said, want) {
				t.Errorf("%s: %q lacks %q", name, said, want)
			}
		}
	}
}
