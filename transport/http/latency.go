package http

import "time"

// Latency has the durations of one API's requests since the start. Counts[i] were at most
// LatencyBound(i), and above the bound before. The last has all longer ones.
type Latency struct {
	Counts [len(bucketBounds) + 1]int64
	Sum    time.Duration
}

// LatencyBound returns the upper bound of a bucket other than the last.
func LatencyBound(i int) time.Duration { return bucketBounds[i] }

// Latency returns the durations of the requests with an API key.
func (c *Counters) Latency(key int16) Latency {
	r := &c.requests[key]
	// The count rises after a bucket does. It is read first, so no request in between seems slow.
	rest := r.count.Load()
	l := Latency{Sum: time.Duration(r.nanos.Load())}
	for i := range bucketBounds {
		l.Counts[i] = r.buckets[i].Load()
		rest -= l.Counts[i]
	}
	l.Counts[len(bucketBounds)] = max(rest, 0)
	return l
}

// OpenConnections returns the number of connections of Kafka clients.
func (c *Counters) OpenConnections() int { return int(c.connections.Load()) }
