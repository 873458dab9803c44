package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/protocol/lag"
)

// PartitionLag is how far a group has read in a partition. A nil field is unknown: there is no
// committed offset, or the first unread record was not found in time.
type PartitionLag struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed *int64 `json:"committed"`
	Start     *int64 `json:"-"` // of the partition
	End       *int64 `json:"end"`
	Lag       *int64 `json:"lag"`
	// LagSeconds is the age of the first unread record, 0 if there is none. Transaction markers
	// and aborted records have no age. [Client.MeasureAges] sets it.
	LagSeconds *float64 `json:"lag_seconds"`
	// Progress is set by [Client.MeasureProgress].
	Progress Progress `json:"progress,omitempty"`
	Member   string   `json:"member,omitempty"`
	Err      error    `json:"-"` // why the committed offset or the end is unknown

	next       int64 // the first unread offset, if there is a lag
	markersEnd int64 // only transaction markers and aborted records are unread below it
	// isShared is set in a share group, whose broker reports the lags.
	isShared bool
}

// IsUnknown reports whether records may wait that no lag counts: the partition has an error, its
// committed offset is beyond the end, or it has records and no committed offset. The lag of its
// group is then a lower bound.
func (p PartitionLag) IsUnknown() bool {
	hasRecords := p.End != nil && *p.End > 0 && (p.Start == nil || *p.End > *p.Start)
	isBeyondEnd := p.End != nil && p.Committed != nil && *p.Committed > *p.End
	return p.Err != nil || (!p.isShared && (isBeyondEnd || (p.Lag == nil && hasRecords)))
}

func comparePartitionLags(a, b PartitionLag) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// addShared adds the partitions of a share group. Each can have several members, and names none.
func (s *Group) addShared(partitions []QueuePartition) {
	s.Partitions = []PartitionLag{}
	for _, p := range partitions {
		r := PartitionLag{Topic: p.Topic, Partition: p.Partition, Committed: p.Start, Lag: p.Lag, Err: p.Err, isShared: true}
		if p.Lag != nil {
			s.Lag += *p.Lag
		}
		if p.Records != nil {
			r.LagSeconds = &p.Records.OldestSeconds
			s.LagSeconds = max(s.LagSeconds, *r.LagSeconds)
		}
		s.Partitions = append(s.Partitions, r)
	}
}

// addPartitions adds every partition that is assigned or has a committed offset.
func (s *Group) addPartitions(committed kadm.OffsetResponses) {
	s.Partitions = []PartitionLag{}
	committed.Each(func(o kadm.OffsetResponse) { s.addCommitted(o.Topic, o.Partition, o.At, o.Err) })
	s.addAssigned()
}

// addCommitted adds a partition with its committed offset, which is negative if there is none.
func (s *Group) addCommitted(topic string, partition int32, offset int64, err error) {
	r := PartitionLag{Topic: topic, Partition: partition, Err: err}
	if err == nil && offset >= 0 {
		r.Committed = &offset
	}
	s.Partitions = append(s.Partitions, r)
}

// addAssigned adds the members' partitions to those with a committed offset, and sorts them.
func (s *Group) addAssigned() {
	order := comparePartitionLags
	slices.SortFunc(s.Partitions, order)
	committed := len(s.Partitions)
	for _, m := range s.Members {
		for topic, partitions := range m.Assigned {
			for _, p := range partitions {
				r := PartitionLag{Topic: topic, Partition: p, Member: m.ID}
				if i, found := slices.BinarySearchFunc(s.Partitions[:committed], r, order); found {
					s.Partitions[i].Member = m.ID
				} else {
					s.Partitions = append(s.Partitions, r)
				}
			}
		}
	}
	if len(s.Partitions) > committed {
		slices.SortFunc(s.Partitions, order)
		s.Partitions = slices.CompactFunc(s.Partitions, func(a, b PartitionLag) bool { return order(a, b) == 0 })
	}
}

// Topics returns the topics of the group's partitions, in order.
func (s *Group) Topics() (names []string) {
	for i := range s.Partitions {
		if topic := s.Partitions[i].Topic; i == 0 || topic != s.Partitions[i-1].Topic {
			names = append(names, topic)
		}
	}
	return names
}

// boundsFunc returns the offsets of a partition, negative if they are unknown.
type boundsFunc func(topic string, partition int32) (start, end int64, err error)

func listedBounds(starts, ends kadm.ListedOffsets) boundsFunc {
	return func(topic string, partition int32) (int64, int64, error) {
		start, _ := starts.Lookup(topic, partition)
		end, ok := ends.Lookup(topic, partition)
		if !ok || end.Err != nil {
			return start.Offset, -1, end.Err
		}
		return start.Offset, end.Offset, nil
	}
}

// addUncommitted adds the other partitions of the group's topics, unless they are empty. A group
// with an assignment has all its partitions already.
func (s *Group) addUncommitted(partitionCount func(topic string) int, bounds boundsFunc) {
	if slices.ContainsFunc(s.Partitions, func(p PartitionLag) bool { return p.isShared || p.Member != "" }) {
		return
	}
	committed := s.Partitions
	for _, topic := range s.Topics() {
		for index := range int32(partitionCount(topic)) {
			p := PartitionLag{Topic: topic, Partition: index}
			if _, found := slices.BinarySearchFunc(committed, p, comparePartitionLags); found {
				continue
			}
			if start, end, err := bounds(topic, index); end > max(start, 0) || err != nil {
				s.Partitions = append(s.Partitions, p)
			}
		}
	}
	slices.SortFunc(s.Partitions, comparePartitionLags)
}

// setLags sets the lags in records.
func (s *Group) setLags(bounds boundsFunc) {
	for i := range s.Partitions {
		r := &s.Partitions[i]
		start, end, err := bounds(r.Topic, r.Partition)
		if end < 0 {
			r.Err = cmp.Or(r.Err, err, offsets.ErrNotListed)
			continue
		}
		r.End = &end
		if start >= 0 {
			r.Start = &start
		}
		if r.Committed == nil || r.isShared {
			continue
		}
		unread := lag.Of(lag.Position{Committed: *r.Committed, Start: start, End: end})
		r.next = unread.Next
		r.Lag = &unread.Records
		s.Lag += unread.Records
	}
}

// ageTimeout is how long to look for the first unread records.
const ageTimeout = 5 * time.Second

// MeasureAges sets the lags in seconds of a group from [Client.DescribeGroup]. It reads the first
// unread record of every partition, which needs the right to read the topics. The age of a record
// that does not arrive within five seconds stays unknown.
func (c *Client) MeasureAges(ctx context.Context, s *Group) error {
	if len(s.Partitions) == 0 {
		return ctx.Err()
	}
	survey, err := c.Survey(ctx, SurveyOptions{Topics: s.Topics()})
	if err != nil {
		return err
	}
	limited, stop := context.WithTimeout(ctx, ageTimeout)
	defer stop()
	survey.MeasureAges(limited, s)
	return ctx.Err()
}

// setAges sets the lags in seconds from the timestamps of the first unread records, which are zero
// if they are unknown.
func (s *Group) setAges(now time.Time, firstUnread func(*PartitionLag) time.Time) {
	for i := range s.Partitions {
		r := &s.Partitions[i]
		if r.Lag == nil || r.isShared {
			continue
		}
		seconds := 0.0
		if lag.Of(lag.Position{Committed: r.next, End: r.next + *r.Lag, MarkersEnd: r.markersEnd}).Waits {
			at := firstUnread(r)
			if at.IsZero() {
				continue
			}
			seconds = max(now.Sub(at), 0).Seconds()
		}
		r.LagSeconds = &seconds
		s.LagSeconds = max(s.LagSeconds, seconds)
	}
}
