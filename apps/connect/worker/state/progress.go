package state

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Progress is the place of a sink in a partition. Each transaction stores it in the topic of
// offsets, and commits Next in the group connect-NAME. The group serves tools that show a lag or
// reset offsets. The topic outlasts the expiry of a group's offsets.
type Progress struct {
	Next    int64  `json:"next"`
	State   []byte `json:"state,omitempty"`
	Lineage string `json:"lineage"`
	// Read is the offset below which the records that are bad under the settings of Version have
	// their dead letters.
	Read    int64  `json:"read"`
	Version string `json:"version,omitempty"`
	// Lost counts the offsets that were deleted from the topic before the sink had read them.
	Lost int64 `json:"lost,omitempty"`
	// Gap is the latest one since an operator has set the offset; zero if there was none.
	Gap Gap `json:"gap,omitzero"`
	// Epoch is the leader epoch of the last record that was read; nil before the first.
	Epoch   *int32  `json:"epoch,omitempty"`
	TopicID TopicID `json:"topic_id"`
	// Cluster is the ID of the one that the sink has read, since a copy or a restore of a topic can
	// keep its ID. Older offsets lack it.
	Cluster string `json:"cluster,omitempty"`
	// Last is the last record that was read; zero before the first.
	Last Last `json:"last,omitzero"`
	// CaughtUp is a time at which the log had no records from Next on, or at which the sink began.
	// It is in milliseconds, and 0 until the sink has been open.
	CaughtUp int64 `json:"caught_up,omitempty"`
	// Skipped is zero if no unread record can have replaced one that the sink has not got.
	Skipped Skipped `json:"skipped,omitzero"`
	// Earlier are the places in the last topics that had this name, since those can be undeleted. It
	// is empty in older offsets.
	Earlier []Earlier `json:"earlier,omitempty"`
}

// Earlier is where a sink was in a topic when another took its name.
type Earlier struct {
	TopicID TopicID `json:"topic_id"`
	Next    int64   `json:"next"`
	Last    Last    `json:"last,omitzero"`
}

// Skipped spans the offsets for which a sink has got no record, by compaction or an abort.
type Skipped struct {
	From int64 `json:"from"`
	End  int64 `json:"end"`
	// LogEnd is that of the time. The records that have replaced them are below it.
	LogEnd int64 `json:"log_end"`
}

// Last identifies a record of a partition.
type Last struct {
	Offset   int64  `json:"offset"`
	Checksum uint32 `json:"checksum"`
}

// Gap is an offset from which a sink may have missed records.
type Gap struct {
	Cause string `json:"cause"`
	From  int64  `json:"from"`
}

// ComparePartitions orders partitions by topic and number.
func ComparePartitions(a, b connect.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

// TopicID distinguishes topics that have had the same name.
type TopicID = [16]byte

// lineagePrefix begins the metadata of the offsets that workers commit. The lineage follows.
const lineagePrefix = "troupe-connect:"

// NewProgress returns one with a new lineage.
func NewProgress(topic TopicID, next int64) Progress {
	return Progress{Next: next, Read: next, Lineage: rand.Text(), TopicID: topic}
}

type progressKey struct {
	Sink      string `json:"sink"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// ProgressRecord returns the record that stores a sink's progress, or deletes it if that is nil.
func (o *Offsets) ProgressRecord(connector string, p connect.Partition, progress *Progress) *kgo.Record {
	key := progressKey{connector, p.Topic, p.Number}
	r, _ := o.record(key, progress, progress == nil) // none of its types can fail
	return r
}

// SinkOffsets are a sink's offsets in the topic and in its group.
type SinkOffsets struct {
	stored    map[connect.Partition]Progress
	committed map[connect.Partition]kadm.Offset
}

// Sink returns the offsets of a sink.
func (o *Offsets) Sink(ctx context.Context, connector, group string) (SinkOffsets, error) {
	all := SinkOffsets{map[connect.Partition]Progress{}, map[connect.Partition]kadm.Offset{}}
	for key, value := range o.rows(connector, `{"sink":`) {
		var place progressKey
		var progress Progress
		if err := cmp.Or(o.decode(key, []byte(key), &place), o.decode(key, value, &progress)); err != nil {
			return all, err
		}
		all.stored[connect.Partition{Topic: place.Topic, Number: place.Partition}] = progress
	}
	fetched, err := o.cluster.Admin.FetchOffsets(kadm.RequireStable(ctx), group)
	for range 100 { // while another task commits
		if !errors.Is(cmp.Or(err, fetched.Error()), kerr.UnstableOffsetCommit) || !delay.For(ctx, 20*time.Millisecond) {
			break
		}
		fetched, err = o.cluster.Admin.FetchOffsets(kadm.RequireStable(ctx), group)
	}
	if failure := cmp.Or(err, fetched.Error()); failure != nil && !errors.Is(failure, kerr.GroupIDNotFound) {
		return all, fault.Explain("group "+group, failure)
	}
	fetched.Each(func(r kadm.OffsetResponse) {
		if r.At >= 0 {
			all.committed[connect.Partition{Topic: r.Topic, Number: r.Partition}] = r.Offset
		}
	})
	return all, nil
}

// EachSink visits the stored progress of all sinks. Each sink reports its own damaged rows.
func (o *Offsets) EachSink(visit func(connector string, p connect.Partition, progress Progress)) {
	for key, value := range o.table.All() {
		var place progressKey
		var progress Progress
		if strings.HasPrefix(key, `{"sink":`) && o.decode(key, []byte(key), &place) == nil &&
			o.decode(key, value, &progress) == nil {
			visit(place.Sink, connect.Partition{Topic: place.Topic, Number: place.Partition}, progress)
		}
	}
}

// Partitions returns those that have an offset in either place.
func (s SinkOffsets) Partitions() (all []connect.Partition) {
	for p := range s.stored {
		all = append(all, p)
	}
	for p := range s.committed {
		if _, isStored := s.stored[p]; !isStored {
			all = append(all, p)
		}
	}
	return all
}

// Stored returns the progress in the topic of offsets. It can be that of a deleted topic.
func (s SinkOffsets) Stored(p connect.Partition) (progress Progress, ok bool) {
	progress, ok = s.stored[p]
	return progress, ok
}
