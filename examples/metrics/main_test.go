//go:build integration

package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
)

func TestRunPrintsWhatTheGuideShows(t *testing.T) {
	guide, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	broker := embed.Start(t, embed.NATS())
	for range 2 {
		var out strings.Builder
		err := run(&out, broker.NATSURL(), broker.Addrs()[0])
		if err != nil || !strings.Contains(string(guide), "```output\n"+out.String()+"```") {
			t.Fatalf("error %v, output:\n%s", err, &out)
		}
	}
}

func TestOnlyAHighAverageAlerts(t *testing.T) {
	d := streams.NewDriver(t, alertsOf("cpu", "alerts"), config)
	start := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // the driver's clock
	readings := streams.TopicOf(d, "cpu", sdk.String(), sdk.JSON[reading]())
	alerts := streams.TopicOf(d, "alerts", sdk.String(), sdk.JSON[alert]())
	write := func(host string, second time.Duration, percent float64) {
		readings.Write(host, reading{start.Add(second * time.Second), &percent})
	}
	write("web-1", 0, 99) // a spike
	write("db-1", 0, 92)
	write("web-1", 20, 20)
	readings.Write("db-1", reading{At: start}) // no measurement is not 0%
	d.Restart()
	write("web-1", 65, 100)
	write("db-1", 40, 98) // within the grace period
	write("web-1", 70, 100)
	write("db-1", 50, 100) // late
	if got := alerts.Read(); len(got) != 1 || got[0].Key != "db-1" || got[0].Value.Percent != 95 {
		t.Fatalf("alerts of the first minute: %v", got)
	}
	d.Advance(5 * time.Minute)
	if got := alerts.Read(); len(got) != 1 || got[0].Key != "web-1" {
		t.Fatalf("alerts after the hosts have stopped reporting: %v", got)
	}
}
