package workload

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/sim/check"
)

// delayForms print less than a second, in milliseconds, as programs do.
var delayForms = []string{"%d", "%d", "%d.0", `"%d"`, "%dms", "PT0.%03dS", "0:00:00.%03d000"}

// basicDelayForms are read by every edition.
var basicDelayForms = []string{"%d", `"%d"`}

// ignoredDelays hold back no job of edition 0.4, before or after the upgrade.
var ignoredDelays = []string{"", "None", "PT1H"}

// timeLayouts are those of JavaScript and Java, and two of Python.
var timeLayouts = []string{time.RFC3339Nano, "2006-01-02T15:04:05.000000-07:00", "2006-01-02 15:04:05.000000-07:00"}

// distantMillis is a delay beyond the maximum of every group that has one.
const distantMillis = 86_400_000

// drawTimes gives some jobs a delay or a time, and returns their headers.
func (c *jobProducer) drawTimes(j *check.Job) (headers []record.Header) {
	add := func(name, text string) {
		headers = append(headers, record.Header{Key: []byte(name), Value: []byte(text)})
	}
	// A job that waits for ever in some group would keep the queue from draining.
	keepsUnreadable := func(g *check.ShareGroup) bool {
		return g.DelayMaxMillis != 0 && (!g.DeadLetters || c.queue.MayBeOfEdition04)
	}
	keepsDistant := func(g *check.ShareGroup) bool {
		return keepsUnreadable(g) || g.DelayMaxMillis == check.ImpliedDelays
	}
	forms, isOld := delayForms, false
	if c.queue.MayBeOfEdition04 {
		forms, isOld = basicDelayForms, c.queue.IsOfEdition04()
	}
	switch n := c.chance.IntN(60); {
	case n < 12:
		j.DelayMillis = c.chance.Int64N(JobDelayMaxMillis)
		add(protocol.DelayHeader, fmt.Sprintf(forms[c.chance.IntN(len(forms))], j.DelayMillis))
	case n == 12 && !slices.ContainsFunc(c.queue.Groups, keepsDistant):
		j.DelayMillis = distantMillis
		add(protocol.DelayHeader, fmt.Sprint(j.DelayMillis))
	case n == 13 && !slices.ContainsFunc(c.queue.Groups, keepsUnreadable):
		j.Unreadable = true
		add([]string{protocol.DelayHeader, protocol.DeliverAtHeader}[c.chance.IntN(2)], "soon")
		return headers
	case n >= 50 && isOld:
		add(protocol.DelayHeader, ignoredDelays[n%len(ignoredDelays)])
	}
	if c.oneIn(8) {
		j.DeliverAtMillis = c.world.Millis() + c.chance.Int64N(JobDelayMaxMillis)
		add(protocol.DeliverAtHeader, c.printTime(j.DeliverAtMillis))
	}
	return headers
}

func (c *jobProducer) printTime(millis int64) string {
	if c.queue.MayBeOfEdition04 {
		return fmt.Sprint(millis)
	}
	switch c.chance.IntN(4) {
	case 0:
		return fmt.Sprint(millis)
	case 1:
		return fmt.Sprintf("%d.%03d", millis/1000, millis%1000)
	}
	zone := time.FixedZone("", 3600*(c.chance.IntN(3)-1))
	return time.UnixMilli(millis).In(zone).Format(timeLayouts[c.chance.IntN(len(timeLayouts))])
}
