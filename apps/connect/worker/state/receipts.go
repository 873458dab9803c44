package state

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	receiptPrefix = `{"receipt":`
	// SkippedEpochs is half of the leader epochs that a failover or a restore skips.
	SkippedEpochs = 5000
)

// Receipt identifies the last record that a source's task has committed to a partition. It is
// stored in that transaction, so a copy of the offsets names the records that they rest on.
type Receipt struct {
	Task      int               `json:"-"`
	Partition connect.Partition `json:"-"`
	Home
	Offset int64 `json:"offset"`
	// Checksum covers key and value. Millis is apart, since a broker can replace the timestamp.
	Checksum uint32 `json:"checksum"`
	Millis   int64  `json:"millis"`
}

// Home identifies the log of a partition. It has only Cluster if the partition does not exist.
type Home struct {
	Cluster string `json:"cluster"`
	TopicID string `json:"topic_id"`
	// Epoch is a recent leader epoch.
	Epoch int32 `json:"epoch"`
}

// IsDeleted reports whether the topic was deleted in the cluster that had the record, and has not
// been restored.
func (h Home) IsDeleted(now Home) bool { return now.TopicID != h.TopicID && !h.IsReplaced(now) }

// IsReplaced reports whether a copy has taken the log's place. After a failback, or the restore of
// one topic, only the leader epoch shows that.
func (h Home) IsReplaced(now Home) bool {
	return now.Cluster != h.Cluster || now.Epoch > h.Epoch+SkippedEpochs
}

// Sighting is the result of reading the record of a receipt.
type Sighting int

const (
	// Unseen means that the log has no record at its offset, or that the user may not read it.
	Unseen Sighting = iota
	// SeenCommitted means that the log has the record, and its commit.
	SeenCommitted
	// SeenLost means that the log has another record there, or has aborted it.
	SeenLost
)

// Replacement has the facts about the log that has replaced that of a receipt.
type Replacement struct {
	// Start is the log's first offset. No offset from CopyEnd on came from the original.
	Start, CopyEnd int64
	Record         Sighting
}

// IsCovered reports whether a log has got all that the task has committed to the original. A copy
// is a prefix, so the last record stands for all.
func (r Receipt) IsCovered(log Replacement) bool {
	if log.Record != Unseen {
		return log.Record == SeenCommitted
	}
	earliestMarker := r.Offset + 1
	return r.Offset < log.Start || earliestMarker < log.CopyEnd
}

type receiptKey struct {
	Source    string `json:"receipt"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Task      int    `json:"task"`
}

// Receipts returns those of all tasks of a source, in the order of their keys.
func (o *Offsets) Receipts(connector string) (all []Receipt, err error) {
	rows := o.rows(connector, receiptPrefix)
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		var place receiptKey
		var r Receipt
		if err := cmp.Or(o.decode(key, []byte(key), &place), o.decode(key, rows[key], &r)); err != nil {
			return nil, err
		}
		r.Task = place.Task
		r.Partition = connect.Partition{Topic: place.Topic, Number: place.Partition}
		all = append(all, r)
	}
	return all, nil
}

// ReceiptRecord returns the record that stores or deletes a receipt.
func (o *Offsets) ReceiptRecord(connector string, r Receipt, isDeleted bool) *kgo.Record {
	key := receiptKey{connector, r.Partition.Topic, r.Partition.Number, r.Task}
	record, _ := o.record(key, r, isDeleted) // strings and numbers cannot fail
	return record
}

// ReceiptTombstones returns the records that delete all receipts of a source.
func (o *Offsets) ReceiptTombstones(connector string) (all []*kgo.Record) {
	for key := range o.rows(connector, receiptPrefix) {
		all = append(all, o.rawRecord(key, nil))
	}
	return all
}
