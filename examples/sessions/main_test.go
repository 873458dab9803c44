//go:build integration

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
)

func TestRun(t *testing.T) {
	var out strings.Builder
	if err := run(&out, embed.Start(t).Addrs()[0]); err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	if out.String() != "ben stayed for 0s: /home\nanna stayed for 20m0s: /home /shoes /cart\nanna stayed for 2m0s: /cart /pay\n" {
		t.Errorf("unexpected output:\n%s", &out)
	}
}

// TestTheLastVisitEnds needs neither a broker nor half an hour.
func TestTheLastVisitEnds(t *testing.T) {
	d := streams.NewDriver(t, visitsOf("views", "visits"), config)
	visits := streams.TopicOf(d, "visits", sdk.String(), sdk.JSON[visit]())
	streams.TopicOf(d, "views", sdk.String(), sdk.String()).Write("ben", "/help")
	d.Advance(30 * time.Minute)
	if got := visits.Read(); len(got) != 0 {
		t.Fatalf("the visit has ended within its grace: %v", got)
	}
	d.Advance(2 * time.Minute)
	if got := visits.Read(); len(got) != 1 || got[0].Key != "ben" {
		t.Fatal(got)
	}
}
