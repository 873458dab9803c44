package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/offsets"
)

// PartitionLag is how far a group has read in a partition. A nil field is unknown: there is no
// committed offset, or the first unread record was not found in time.
type PartitionLag struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed *int64 `json:"committed"`
	End       *int64 `json:"end"`
	Lag       *int64 `json:"lag"`
	// LagSeconds is the age of the first unread record, 0 if there is none.
	// [Client.MeasureAges] sets it.
	LagSeconds *float64 `json:"lag_seconds"`
	Member     string   `json:"member,omitempty"`
	Err        error    `json:"-"` // why the committed offset or the end is unknown

	next int64 // the first unread offset, if there is a lag
}

// addPartitions adds every partition that is assigned or has a committed offset.
func (s *Group) addPartitions(committed kadm.OffsetResponses) {
	rows := map[string]map[int32]*PartitionLag{}
	row := func(topic string, partition int32) *PartitionLag {
		if rows[topic] == nil {
			rows[topic] = map[int32]*PartitionLag{}
		}
		if rows[topic][partition] == nil {
			rows[topic][partition] = &PartitionLag{Topic: topic, Partition: partition}
		}
		return rows[topic][partition]
	}
	for _, m := range s.Members {
		for topic, partitions := range m.Assigned {
			for _, p := range partitions {
				row(topic, p).Member = m.ID
			}
		}
	}
	committed.Each(func(o kadm.OffsetResponse) {
		r := row(o.Topic, o.Partition)
		if o.Err != nil {
			r.Err = o.Err
		} else if o.At >= 0 {
			r.Committed = &o.At
		}
	})
	s.Partitions = []PartitionLag{}
	for _, topic := range slices.Sorted(maps.Keys(rows)) {
		for _, p := range slices.Sorted(maps.Keys(rows[topic])) {
			s.Partitions = append(s.Partitions, *rows[topic][p])
		}
	}
}

func (s *Group) topics() (names []string) {
	for i := range s.Partitions {
		names = append(names, s.Partitions[i].Topic)
	}
	return slices.Compact(names)
}

// setLags sets the lags in records. Records that were deleted unread do not count.
func (s *Group) setLags(starts, ends kadm.ListedOffsets) {
	for i := range s.Partitions {
		r := &s.Partitions[i]
		end, ok := ends.Lookup(r.Topic, r.Partition)
		if !ok || end.Err != nil {
			r.Err = cmp.Or(r.Err, end.Err, offsets.ErrNotListed)
			continue
		}
		r.End = &end.Offset
		if r.Committed == nil {
			continue
		}
		start, _ := starts.Lookup(r.Topic, r.Partition)
		r.next = max(*r.Committed, start.Offset)
		lag := max(end.Offset-r.next, 0)
		r.Lag = &lag
		s.Lag += lag
	}
}

// ageTimeout is how long to look for the first unread records. Compaction may have removed them.
const ageTimeout = 5 * time.Second

// MeasureAges sets the lags in seconds of a group from [Client.DescribeGroup]. It reads the first
// unread record of every partition, which needs the right to read the topics. The age of a record
// that does not arrive within five seconds stays unknown.
func (c *Client) MeasureAges(ctx context.Context, s *Group) error {
	now := time.Now()
	unread := map[string]map[int32]kgo.Offset{}
	for i := range s.Partitions {
		if r := &s.Partitions[i]; r.Lag != nil && *r.Lag > 0 {
			if unread[r.Topic] == nil {
				unread[r.Topic] = map[int32]kgo.Offset{}
			}
			unread[r.Topic][r.Partition] = kgo.NewOffset().At(r.next)
		}
	}
	times, err := recordTimes(ctx, c.kafka, unread)
	if err != nil {
		return err
	}
	s.setAges(times, now)
	return ctx.Err()
}

// setAges sets the lags in seconds from the timestamps of the first unread records.
func (s *Group) setAges(times map[string]map[int32]time.Time, now time.Time) {
	for i := range s.Partitions {
		r := &s.Partitions[i]
		if r.Lag == nil {
			continue
		}
		seconds := 0.0
		if *r.Lag > 0 {
			at, ok := times[r.Topic][r.Partition]
			if !ok {
				continue
			}
			seconds = max(now.Sub(at), 0).Seconds()
		}
		r.LagSeconds = &seconds
		s.LagSeconds = max(s.LagSeconds, seconds)
	}
}

// recordTimes returns the timestamps of the first records at or after the offsets, as far as they
// arrive in time.
func recordTimes(ctx context.Context, like *kgo.Client, at map[string]map[int32]kgo.Offset) (map[string]map[int32]time.Time, error) {
	left := 0
	for _, partitions := range at {
		left += len(partitions)
	}
	found := map[string]map[int32]time.Time{}
	if left == 0 {
		return found, nil
	}
	client, err := openClient(like, kgo.ConsumePartitions(at), kgo.KeepControlRecords(),
		kgo.FetchMaxPartitionBytes(1<<16), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, stop := context.WithTimeout(ctx, ageTimeout)
	defer stop()
	for left > 0 && ctx.Err() == nil {
		client.PollFetches(ctx).EachPartition(func(p kgo.FetchTopicPartition) {
			if len(p.Records) == 0 {
				return
			}
			if found[p.Topic] == nil {
				found[p.Topic] = map[int32]time.Time{}
			}
			if _, known := found[p.Topic][p.Partition]; !known {
				found[p.Topic][p.Partition] = p.Records[0].Timestamp
				client.PauseFetchPartitions(map[string][]int32{p.Topic: {p.Partition}})
				left--
			}
		})
	}
	return found, nil
}
