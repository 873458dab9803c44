package main

import (
	"time"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/streams"
)

const (
	limitPercent = 90
	grace        = 10 * time.Second
)

// config closes the last window even if all hosts stop reporting. A service leaves InMemory out,
// and has its stores on disk.
var config = streams.Config{IdleTimeout: time.Minute, InMemory: true}

// reading is the CPU usage of a host. The record's key is the host.
type reading struct {
	At time.Time `json:"at"`
	// Percent is nil if the host could not measure it.
	Percent *float64 `json:"percent"`
}

// total accumulates the readings of a window.
type total struct {
	Sum   float64
	Count int
}

// alert reports the average CPU usage of a host in one minute.
type alert struct {
	Minute  time.Time `json:"minute"`
	Percent float64   `json:"percent"`
}

// alertsOf writes one alert for each host and minute whose average is above the limit.
func alertsOf(from, to string) *streams.Topology {
	t := streams.NewTopology()
	readings := streams.From(t, from, sdk.String(), sdk.JSON[reading](),
		streams.EventTime(func(r reading) time.Time { return r.At }))
	measured := readings.Filter(func(_ string, r reading) bool { return r.Percent != nil })
	minutes := streams.Tumbling(streams.GroupByKey(measured), time.Minute, grace, streams.OnClose())
	totals := streams.Aggregate(minutes, "totals", func(_ string, r reading, t total) total {
		return total{t.Sum + *r.Percent, t.Count + 1}
	}, sdk.JSON[total]())
	averages := streams.Map(totals.Stream(), func(w streams.Windowed[string], t total) (string, alert) {
		return w.Key, alert{w.Start, t.Sum / float64(t.Count)}
	}, sdk.String(), sdk.JSON[alert]())
	averages.Filter(func(_ string, a alert) bool { return a.Percent > limitPercent }).To(to)
	return t
}
