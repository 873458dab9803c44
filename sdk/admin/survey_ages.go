package admin

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/sdk/vitals"
)

// place is an offset in a partition.
type place struct {
	log    *Log
	offset int64
}

// Limits of the fetches for first unread records. A broker sends the first batch of a response
// whole.
const (
	ageFetchBytes     = 4 << 20
	agePartitionBytes = 2 << 10
)

// MeasureAges sets the lags in seconds of groups of the survey, as far as it gets until ctx ends.
// It reads the first unread record of each partition that the user may read.
func (s *Survey) MeasureAges(ctx context.Context, groups ...*Group) {
	now := time.Now()
	times := map[place]time.Time{}
	unread := map[int32][]place{} // by leader
	for _, g := range groups {
		for i := range g.Partitions {
			p := &g.Partitions[i]
			t := s.byName[p.Topic]
			at := place{t.Log(p.Partition), p.next}
			if _, seen := times[at]; !seen && at.log != nil && p.Lag != nil && *p.Lag > 0 && t.Rights.Allow(kmsg.ACLOperationRead) {
				times[at] = time.Time{}
				unread[at.log.Leader] = append(unread[at.log.Leader], at)
			}
		}
	}
	s.eachNode(func(node int32) {
		for left, size := unread[node], int32(agePartitionBytes); len(left) > 0 && ctx.Err() == nil; {
			var wasCut bool
			left, wasCut = s.fetchTimes(ctx, node, left, size, times)
			if wasCut {
				size = min(16*size, ageFetchBytes)
			}
		}
	})
	for _, g := range groups {
		g.setAges(now, func(p *PartitionLag) time.Time { return times[place{s.byName[p.Topic].Log(p.Partition), p.next}] })
	}
}

// fetchTimes sends one fetch, which can name a partition once, and returns the places that are
// left. wasCut is set if a batch was too large for it. Some place always ends.
func (s *Survey) fetchTimes(ctx context.Context, node int32, places []place, size int32,
	times map[place]time.Time) (left []place, wasCut bool) {
	q := kmsg.NewPtrFetchRequest()
	q.MaxBytes = ageFetchBytes
	q.Rack = vitals.ProbeRack
	asked := map[*Log]int64{}
	for _, at := range places {
		if _, taken := asked[at.log]; taken {
			left = append(left, at)
			continue
		}
		asked[at.log] = at.offset
		if n := len(q.Topics); n == 0 || q.Topics[n-1].Topic != at.log.Topic {
			q.Topics = append(q.Topics, kmsg.FetchRequestTopic{Topic: at.log.Topic, TopicID: s.byName[at.log.Topic].ID})
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = at.log.Partition.Partition
		p.FetchOffset = at.offset
		p.PartitionMaxBytes = size
		q.Topics[len(q.Topics)-1].Partitions = append(q.Topics[len(q.Topics)-1].Partitions, p)
	}
	r, err := q.RequestWith(ctx, s.kafka.Broker(int(node)))
	if err != nil {
		return nil, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var downloading []place
	hasRecords := false
	for _, fetched := range r.Topics {
		t := s.byName[fetched.Topic]
		if fetched.Topic == "" {
			t = s.byID[fetched.TopicID]
		}
		for i := range fetched.Partitions {
			p := &fetched.Partitions[i]
			at := place{t.Log(p.Partition), asked[t.Log(p.Partition)]}
			if p.ErrorCode != 0 || at.log == nil {
				continue
			}
			first, isKnown := firstTime(p, at.offset)
			times[at] = first
			hasRecords = hasRecords || isKnown
			switch {
			case isKnown:
			case at != places[0]:
				left = append(left, at)
				wasCut = true
			case len(p.RecordBatches) == 0:
				downloading = append(downloading, at)
			}
		}
	}
	if hasRecords { // a broker responds without a partition that waits for the object store
		left = append(downloading, left...)
	}
	return left, wasCut
}
