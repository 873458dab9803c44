package history

import (
	"maps"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

// userKeptFor is how long a user without traffic keeps its flow. Names that are used once would
// otherwise take all the room.
const userKeptFor = 24 * time.Hour

// usageRates are the rates of the ledger's counts. Topics and users have the same ten seconds, so
// their sums agree. Racks have fading means over steadySpan.
type usageRates struct {
	last          time.Time
	topics, users flowRates
	racks         [usage.Causes]fadingRate
}

// flowRates has the readings of each flow of a table, by name.
type flowRates map[string]*flowReadings

type flowReadings struct {
	readings[kafka.TrafficTotals]
	// serial is the entry's. A name that was forgotten comes back with another.
	serial int64
	// changed is when a count last rose.
	changed time.Time
}

// record adds a reading of each flow. A new flow was zero at the time last.
func (f flowRates) record(last, now time.Time, flows map[string]*usage.Entry[usage.Flow]) {
	maps.DeleteFunc(f, func(name string, r *flowReadings) bool {
		return flows[name] == nil || flows[name].Serial != r.serial
	})
	for name, e := range flows {
		r, c := f[name], &e.Counts
		if r == nil {
			r = &flowReadings{serial: e.Serial, changed: now}
			r.add(reading[kafka.TrafficTotals]{at: last})
			f[name] = r
		}
		totals := kafka.TrafficTotals{c.Bytes[usage.In].Load(), c.Bytes[usage.Out].Load(),
			c.Records[usage.In].Load(), c.Records[usage.Out].Load()}
		if totals != r.newest().totals {
			r.changed = now
		}
		r.add(reading[kafka.TrafficTotals]{now, totals})
	}
}

// of returns the growth over the last ten seconds. A flow that is younger was zero before, so that
// a new user and an old topic have the same rate.
func (f flowRates) of(name string) vitals.Rates {
	r := f[name]
	if r == nil {
		return vitals.Rates{}
	}
	from, to := r.oldest(), r.newest()
	v := trafficRates(from.totals, to.totals, max(to.at.Sub(from.at), time.Duration(len(r.recent)-1)*step))
	return vitals.Rates{BytesIn: float64(v[0]), BytesOut: float64(v[1]), RecordsIn: float64(v[2]),
		RecordsOut: float64(v[3])}
}

// fadingRate is the mean growth of a count in a second.
type fadingRate struct {
	count int64
	mean  float64
}

// record takes the next count.
func (r *fadingRate) record(count int64, since, span time.Duration) {
	added := count - r.count
	r.count = count
	r.mean += -math.Expm1(-since.Seconds()/span.Seconds()) * (float64(added)/since.Seconds() - r.mean)
}

// record also has the ledger forget idle users.
func (s *usageRates) record(now time.Time, ledger *usage.Traffic) {
	for cause := range s.racks {
		s.racks[cause].record(ledger.Racks[cause].Load(), max(now.Sub(s.last), step/2), steadySpan)
	}
	if s.users == nil {
		s.topics = flowRates{}
		s.users = flowRates{}
	}
	s.topics.record(s.last, now, ledger.Topics.All())
	s.users.record(s.last, now, ledger.Users.All())
	s.last = now
	ledger.Users.Forget(func(name string, _ *usage.Flow) bool {
		return s.users[name] != nil && now.Sub(s.users[name].changed) > userKeptFor
	})
	ledger.Throttles.ForgetBefore(now.Add(-userKeptFor))
}

// RackTraffic returns the bytes that cross racks, or may.
func (h *History) RackTraffic() vitals.RackTraffic {
	h.mu.Lock()
	defer h.mu.Unlock()
	of := func(cause usage.Cause) int64 { return int64(h.usage.racks[cause].mean) }
	return vitals.RackTraffic{Replication: of(usage.Replication), FetchFromOtherRack: of(usage.FetchFromOtherRack),
		FetchWithoutRack: of(usage.FetchWithoutRack), QueueFetch: of(usage.QueueFetch), Produce: of(usage.Produce),
		Compressible: of(usage.Compressible)}
}
