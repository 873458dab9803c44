package history

import (
	"math"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/sdk/vitals"
	"github.com/troupe-broker/troupe/transport/kafka"
)

const (
	// recentSpan and steadySpan are the times in which a rate fades to 1/e.
	recentSpan = 30 * time.Second
	steadySpan = 5 * time.Minute
	// rateMin is the bytes in a second below which a partition counts as idle, and is forgotten.
	rateMin = 16
)

// partitionRates are the fading means of the partitions that have had traffic on this node.
type partitionRates struct {
	last time.Time
	all  map[message.PartitionID]*partitionRate
}

type partitionRate struct{ written, steadyWritten, steadyRead float64 }

// record adds the bytes since the last call.
func (s *partitionRates) record(now time.Time, bytes map[message.PartitionID]kafka.PartitionBytes) {
	seconds := max(now.Sub(s.last), step/2).Seconds()
	s.last = now
	if s.all == nil {
		s.all = map[message.PartitionID]*partitionRate{}
	}
	for id := range bytes {
		if s.all[id] == nil {
			s.all[id] = &partitionRate{}
		}
	}
	recent, steady := -math.Expm1(-seconds/recentSpan.Seconds()), -math.Expm1(-seconds/steadySpan.Seconds())
	for id, r := range s.all {
		added, isActive := bytes[id]
		r.written += recent * (float64(added.Written)/seconds - r.written)
		r.steadyWritten += steady * (float64(added.Written)/seconds - r.steadyWritten)
		r.steadyRead += steady * (float64(added.Read)/seconds - r.steadyRead)
		if !isActive && max(r.written, r.steadyWritten, r.steadyRead) < rateMin {
			delete(s.all, id)
		}
	}
}

// byTopic returns the rates of the wanted topics.
func (s *partitionRates) byTopic(img *image.Image, wanted func(topic string) bool) map[string][]vitals.PartitionTraffic {
	byID := map[message.TopicID][]vitals.PartitionTraffic{}
	for id, r := range s.all {
		byID[id.Topic] = append(byID[id.Topic], vitals.PartitionTraffic{Partition: id.Index, Written: int64(r.written),
			SteadyWritten: int64(r.steadyWritten), SteadyRead: int64(r.steadyRead)})
	}
	all := map[string][]vitals.PartitionTraffic{}
	for id, rates := range byID {
		if t := img.TopicByID(id); t != nil && wanted(t.Name) {
			all[t.Name] = rates
		}
	}
	return all
}
