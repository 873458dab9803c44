package history

import (
	"maps"
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/message/usage"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// userKeptFor is how long a user without traffic keeps its flow. Names that are used once would
// otherwise take all the room.
const userKeptFor = 24 * time.Hour

// usageRates are fading means of the ledger's counts: over recentSpan for users, and over
// steadySpan for racks.
type usageRates struct {
	last  time.Time
	users map[string]*userRates
	racks [usage.Causes]fadingRate
}

type userRates struct {
	// changed is when a count last rose.
	changed        time.Time
	bytes, records [2]fadingRate
}

// fadingRate is the mean growth of a count in a second.
type fadingRate struct {
	count int64
	mean  float64
}

// record takes the next count, and reports whether it has risen.
func (r *fadingRate) record(count int64, since, span time.Duration) bool {
	added := count - r.count
	r.count = count
	r.mean += -math.Expm1(-since.Seconds()/span.Seconds()) * (float64(added)/since.Seconds() - r.mean)
	return added > 0
}

// record also has the ledger forget idle users.
func (s *usageRates) record(now time.Time, ledger *usage.Traffic) {
	since := max(now.Sub(s.last), step/2)
	s.last = now
	for cause := range s.racks {
		s.racks[cause].record(ledger.Racks[cause].Load(), since, steadySpan)
	}
	if s.users == nil {
		s.users = map[string]*userRates{}
	}
	for name, flow := range ledger.Users.All() {
		if s.users[name] == nil {
			s.users[name] = &userRates{changed: now}
		}
		u := s.users[name]
		for d := range u.bytes {
			u.bytes[d].record(flow.Bytes[d].Load(), since, recentSpan)
			if u.records[d].record(flow.Records[d].Load(), since, recentSpan) {
				u.changed = now
			}
		}
	}
	isIdle := func(name string) bool {
		return name != usage.Other && s.users[name] != nil && now.Sub(s.users[name].changed) > userKeptFor
	}
	ledger.Users.Forget(isIdle)
	maps.DeleteFunc(s.users, func(name string, _ *userRates) bool { return isIdle(name) })
}

func (s *usageRates) ofUsers() map[string]vitals.UserTraffic {
	all := make(map[string]vitals.UserTraffic, len(s.users))
	for name, u := range s.users {
		all[name] = vitals.UserTraffic{TotalIn: u.bytes[usage.In].count, TotalOut: u.bytes[usage.Out].count,
			Rates: vitals.Rates{BytesIn: u.bytes[usage.In].mean, BytesOut: u.bytes[usage.Out].mean,
				RecordsIn: u.records[usage.In].mean, RecordsOut: u.records[usage.Out].mean}}
	}
	return all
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
