//go:build integration

package connect

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
)

func TestSourcesWhoseTopicsEndBeforeTheirOffsets(t *testing.T) {
	skipInCI(t)
	const topics = "held.public.items,plain.public.items,polled-items"
	r := newRegions(t)
	r.atWest("mirror", "create", "items", "--from", r.east.Addr, "--topics", topics, "--exclude-topics", "_schemas")
	r.atWest("mirror", "create", "rest", "--from", r.east.Addr, "--exclude-topics", topics)
	r.awaitCopies(strings.Split(topics, ",")...)
	r.atWest("mirror", "pause", "items")
	r.workOn()
	r.awaitCopies("troupe-connect-offsets")
	r.east.Kill()
	r.atWest("mirror", "failover", "items", "--yes")
	r.atWest("mirror", "failover", "rest", "--yes")
	r.moveWest()
	for _, name := range []string{"poll", "held"} {
		_, rest, _ := strings.Cut(r.awaitStatus(name, "are missing from"), ": troupe ")
		rest, _, _ = strings.Cut(rest, "\n")
		for command := range strings.SplitSeq(rest, " && troupe ") {
			command = strings.Replace(command, "reset", "reset --yes", 1)
			r.troupe("", append(strings.Fields(command), "--url", r.address)...)
		}
	}
	r.awaitCount("polled-items", 2+3)
	r.awaitCount("held.public.items", 2+2+3) // the held slot still has the delete

	// Setting the same offsets accepts the loss.
	r.awaitStatus("plain", "are missing from plain.public.items/0")
	r.troupe("", "connect", "stop", "plain", "--url", r.address)
	offsets, err := broker.Command(t, "connect", "offsets", "show", "plain", "--json", "--url", r.address).Output()
	must(t, err)
	r.troupe(string(offsets), "connect", "offsets", "set", "plain", "-", "--url", r.address)
	r.troupe("", "connect", "resume", "plain", "--url", r.address)
	r.awaitCount("plain.public.items", 2+1)
}
