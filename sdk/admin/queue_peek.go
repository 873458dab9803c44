package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// RecordState is the state of a record that a share group has not finished.
type RecordState string

// The states. The values do not change.
const (
	RecordReady    RecordState = "ready"
	RecordDelayed  RecordState = "delayed"   // its delay or its backoff runs
	RecordBlocked  RecordState = "blocked"   // an earlier record with its key is unfinished
	RecordInFlight RecordState = "in_flight" // a member has it
	RecordDead     RecordState = "dead"      // it waits to be written to the dead-letter topic
)

// recordStates has the values of PeekOptions.State.
var recordStates = []RecordState{"", RecordReady, RecordDelayed, RecordBlocked, RecordInFlight, RecordDead}

// PeekCountMax is the maximum number of records from one call of [Client.PeekQueue].
const PeekCountMax = protocol.QueueRecordsMax

// PeekOptions select the records of [Client.PeekQueue]. The zero value selects the first 20.
type PeekOptions struct {
	// Topic is empty for all topics, and Partitions for all partitions of that topic.
	Topic      string
	Partitions []int32
	// State is empty for all states.
	State RecordState
	// From is the lowest offset.
	From int64
	// Count is the maximum number of records. The partitions share it evenly.
	Count int
	// ClipBytes cuts keys and values to a length, and leaves out headers; 0: records are whole.
	ClipBytes int
}

// QueuedRecord is a record that a share group has not finished. Kafka reports only its place.
type QueuedRecord struct {
	Topic     string
	Partition int32
	Offset    int64
	State     RecordState
	Priority  int
	// Deliveries counts a delivery in flight too.
	Deliveries int
	// Until is when its delay, its backoff or its lock ends; otherwise zero.
	Until time.Time
	// Member is the member that has acquired the record, if the record is in flight.
	Member string
	// Record is nil if it cannot be read because of Err.
	Record *kgo.Record
	Err    error
}

// ID returns the name of the record for [Client.CancelJob] and [Client.RetryJobs].
func (r QueuedRecord) ID() JobID { return JobID{r.Topic, r.Partition, r.Offset} }

// PeekQueue returns unfinished records of a share group by topic, partition and offset. It locks
// none, and counts as no delivery. If a partition does not answer, it returns the records of the
// others with an error.
//
// On Kafka it returns the records from the start offsets on, of which some may be finished. A state
// cannot be chosen there: that is [ErrNotReported].
func (c *Client) PeekQueue(ctx context.Context, group string, o PeekOptions) ([]QueuedRecord, error) {
	o.Count = cmp.Or(o.Count, 20)
	switch {
	case !slices.Contains(recordStates, o.State):
		return nil, fmt.Errorf("%q is no state of a record", o.State)
	case o.Count < 0 || o.Count > PeekCountMax:
		return nil, fmt.Errorf("the count must be from 1 to %d", PeekCountMax)
	}
	facts, g, err := c.findQueue(ctx, group, &o)
	if err != nil {
		return nil, err
	}
	q := queueOf(g)
	if o.Topic != "" && !slices.ContainsFunc(q.Partitions, func(p QueuePartition) bool { return p.Start != nil || p.Err != nil }) {
		return nil, refuse(kerr.UnknownTopicOrPartition, "%s has no state in such a topic or partition", group)
	}
	if err := facts.listFromStarts(ctx, q.Partitions, &o); err != nil {
		return nil, err
	}
	chosen := chooseEvenly(q.Partitions, o.Count)
	facts.readQueued(ctx, chosen, o.ClipBytes)
	// An offset that its leader has not indexed yet may have no record, such as a transaction marker.
	chosen = slices.DeleteFunc(chosen, func(r QueuedRecord) bool { return r.Record == nil && r.Err == nil })
	return chosen, cmp.Or(ctx.Err(), q.Missing())
}

// listFromStarts lists the first offsets of partitions whose broker reports no records.
func (c *collector) listFromStarts(ctx context.Context, partitions []QueuePartition, o *PeekOptions) error {
	var unlisted []partitionRef
	for _, p := range partitions {
		if p.Records == nil && p.Start != nil {
			unlisted = append(unlisted, partitionRef{p.Topic, p.Partition})
		}
	}
	if len(unlisted) > 0 && o.State != "" {
		return refuse(ErrNotReported, "this broker does not report the states of records")
	}
	ends := c.listOffsets(ctx, unlisted, false, latest)
	for i := range partitions {
		p := &partitions[i]
		if p.Records != nil || p.Start == nil {
			continue
		}
		end, known := ends[partitionRef{p.Topic, p.Partition}]
		if !known {
			p.Err = kerr.LeaderNotAvailable
		}
		for offset := max(*p.Start, o.From); offset < end && len(p.listed) < o.Count; offset++ {
			p.listed = append(p.listed, QueuedRecord{Topic: p.Topic, Partition: p.Partition, Offset: offset})
		}
	}
	return nil
}

// chooseEvenly returns the first listed records of each partition, most in all.
func chooseEvenly(partitions []QueuePartition, most int) []QueuedRecord {
	counts := make([]int, len(partitions))
	for round, left := 0, most; round < most && left > 0; round++ {
		for i := range partitions {
			if round < len(partitions[i].listed) && left > 0 {
				counts[i]++
				left--
			}
		}
	}
	chosen := []QueuedRecord{}
	for i, n := range counts {
		chosen = append(chosen, partitions[i].listed[:n]...)
	}
	return chosen
}

// readQueued sets the records or their errors. It does not try a partition again after an error.
func (c *collector) readQueued(ctx context.Context, all []QueuedRecord, clipBytes int) {
	picker := fetch.Picker{Kafka: c.kafka, Decompressor: boundedDecompressor(), RecordsMax: timedRecordsMax, Rack: vitals.ProbeRack}
	failed := map[partitionRef]error{}
	for i := range all {
		r := &all[i]
		at := partitionRef{r.Topic, r.Partition}
		if failed[at] == nil {
			limited, cancel := context.WithTimeout(ctx, queueTimeout)
			r.Record, failed[at] = picker.At(limited, r.Topic, r.Partition, r.Offset)
			cancel()
		}
		r.Err = failed[at]
		if r.Record != nil {
			r.Record = copyRecord(r.Record, clipBytes)
		}
	}
}

// copyRecord returns a record that keeps no batch in memory.
func copyRecord(r *kgo.Record, clipBytes int) *kgo.Record {
	out := *r
	if clipBytes > 0 {
		out.Key = out.Key[:min(len(out.Key), clipBytes)]
		out.Value = out.Value[:min(len(out.Value), clipBytes)]
		out.Headers = nil
	}
	return fetch.Clone(&out)
}
