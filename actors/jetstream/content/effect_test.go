package content

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/persistence/record"
)

// A header leaves its stream under its name only if it had its effect there, and if the next reader
// gets the value that was checked.
func TestExportedHeaders(t *testing.T) {
	all := config.Features{Rollup: true, Schedules: true, TTL: true, Sources: true}
	names := func(headers []record.Header) (found []string) {
		for _, h := range headers {
			found = append(found, string(h.Key))
		}
		return found
	}
	for _, name := range []string{"Nats-Rollup", "Nats-TTL", "Nats-Schedule", "Nats-Schedule-Source", "Nats-Schedule-Target",
		"Nats-Schedule-Rollup", "Nats-Scheduler", "Nats-Stream-Source"} {
		for _, c := range []struct {
			stored config.Features
			values string
			acts   bool
		}{{all, "all", true}, {all, "sub|all", true}, {config.Features{}, "all", false}, {all, " all", false}, {all, "all\t", false},
			{all, "\u00a0all", false}, {all, "all\r\n", false}, {all, " sub|all", false}} {
			var headers []record.Header
			for value := range strings.SplitSeq(c.values, "|") {
				headers = append(headers, withHeader(name, value)...)
			}
			got := names(Exported(headers, c.stored, true))
			if slices.Contains(got, name) != c.acts || len(got) != len(headers) || string(headers[0].Key) != name {
				t.Errorf("%s: %q, stored with %+v, leaves as %q", name, c.values, c.stored, got)
			}
		}
	}
	if got := names(Exported(withHeader("Troupe-Batch-Owner", "anna"), all, false)); got[0] != "%54roupe-Batch-Owner" {
		t.Errorf("the owner of a batch leaves as %q", got)
	}
}
