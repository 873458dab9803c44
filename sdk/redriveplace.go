package sdk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/offsets"
	"github.com/troupe-broker/troupe/internal/client/txn"
)

// letterFilter selects dead letters. Times are milliseconds since 1970, and 0 is no limit.
type letterFilter struct {
	Reason []byte `json:"reason,omitempty"`
	Since  int64  `json:"since,omitempty"`
	Until  int64  `json:"until,omitempty"`
	// Errors: Reason ignores case, and selects by the handler's error too. Release 0.4 did neither.
	Errors bool `json:"errors,omitempty"`
	// Skips are the kinds that are not selected.
	Skips letterKinds `json:"skips,omitempty"`
}

func newLetterFilter(options RedriveOptions) letterFilter {
	f := letterFilter{Reason: []byte(options.Reason), Errors: options.Reason != "", Skips: skippedKinds(options)}
	if !options.Since.IsZero() {
		f.Since = options.Since.UnixMilli()
	}
	if !options.Until.IsZero() {
		f.Until = cmp.Or(options.Until.UnixMilli(), -1)
	}
	return f
}

func (f letterFilter) matches(letter Letter) bool {
	at, kind := letter.Time.UnixMilli(), kindOf(letter)
	hasReason := f.isIn(letter.Reason) ||
		(f.Errors && kind != withdrawnLetters && (f.isIn(letter.HandlerError) || f.isIn(letter.causes)))
	return (f.Since == 0 || at >= f.Since) && (f.Until == 0 || at < f.Until) && hasReason && kind&f.Skips == 0
}

// isIn reports whether a text contains the filter's reason.
func (f letterFilter) isIn(text string) bool {
	if f.Errors {
		return strings.Contains(strings.ToLower(text), strings.ToLower(string(f.Reason)))
	}
	return strings.Contains(text, string(f.Reason))
}

func (f letterFilter) hasTimes() bool { return f.Since != 0 || f.Until != 0 }

func (f letterFilter) withAllKinds() letterFilter {
	f.Skips = 0
	return f
}

// includes reports whether f selects all letters that another filter selects.
func (f letterFilter) includes(other letterFilter) bool {
	if f.Skips&^other.Skips != 0 || (len(f.Reason) > 0 && other.Errors && !f.Errors) {
		return false
	}
	return f.isIn(string(other.Reason)) &&
		(f.Since == 0 || other.Since != 0 && f.Since <= other.Since) && (f.Until == 0 || other.Until != 0 && f.Until >= other.Until)
}

// redrivePlace records which letters of a partition were returned: all before offset, and those
// that a pass selects. It is stored as a committed offset, with the passes as JSON in its metadata.
type redrivePlace struct {
	topic     string
	partition int32
	offset    int64
	passes    []filteredPass
	// left has the exceptions from offset and passes.
	left leftLetters
	// topicID is the topic's id, and newest the latest timestamp that was read there. Both are zero
	// in places of release 0.4.
	topicID string
	newest  int64
	// stored is what the group has now.
	stored storedPlace
	// leavesKinds is set if this call may pass letters that stay because of their kind.
	leavesKinds bool
}

type storedPlace struct {
	offset   int64
	metadata string
}

// filteredPass is a redrive with a filter. It has returned its letters before the offset End.
type filteredPass struct {
	letterFilter
	End int64 `json:"end"`
	// TopicID, Newest and Left are those of the place, in a last pass that covers nothing.
	TopicID string `json:"topic_id,omitempty"`
	Newest  int64  `json:"newest,omitempty"`
	Left    []byte `json:"left,omitempty"`
}

// resumption returns the offset before which passes have returned all letters of a filter.
func (p redrivePlace) resumption(filter letterFilter) (offset int64) {
	for _, pass := range p.passes {
		if pass.includes(filter) {
			offset = max(offset, pass.End)
		}
	}
	return offset
}

// reach returns the offset after the last letter that may have been returned or left.
func (p redrivePlace) reach() int64 {
	reach := p.offset
	for _, pass := range p.passes {
		reach = max(reach, pass.End)
	}
	if len(p.left) > 0 {
		reach = max(reach, p.left[len(p.left)-1])
	}
	return reach
}

// covers reports whether a letter was returned.
func (p redrivePlace) covers(letter Letter) bool {
	if p.left.has(letter.LetterOffset) {
		return false
	}
	if letter.LetterOffset < p.offset {
		return true
	}
	return slices.ContainsFunc(p.passes, func(pass filteredPass) bool { return letter.LetterOffset < pass.End && pass.matches(letter) })
}

// after returns the place when a filter's letters before the offset end are returned too.
func (p redrivePlace) after(filter letterFilter, end int64) redrivePlace {
	p.left = slices.Clone(p.left)
	if end <= max(p.offset, p.resumption(filter)) {
		return p
	}
	p.passes = slices.DeleteFunc(slices.Clone(p.passes), func(pass filteredPass) bool {
		return pass.End <= end && filter.includes(pass.letterFilter)
	})
	if filter.includes(letterFilter{}) {
		p.offset = end
	} else {
		p.passes = append(p.passes, filteredPass{letterFilter: filter, End: end})
	}
	return p
}

func (p redrivePlace) metadata() string {
	all := append(slices.Clip(p.passes), filteredPass{TopicID: p.topicID, Newest: p.newest, Left: p.left.encode()})
	text, _ := json.Marshal(all) // its types cannot fail
	return string(text)
}

// fetchOffsets returns the committed offsets of a group.
func (r *redrive) fetchOffsets(ctx context.Context, group string) (committed kadm.OffsetResponses, err error) {
	err = r.client.persist(ctx, func(ctx context.Context) (err error) {
		committed, err = r.admin.FetchOffsets(ctx, group)
		offsets.RefreshCoordinator(ctx, r.client.producer, group, err)
		if errors.Is(err, kerr.GroupIDNotFound) {
			return nil
		}
		return fault.WithRemedy(cmp.Or(err, committed.Error()))
	})
	if err != nil {
		return nil, fmt.Errorf("group %s: %w", group, err)
	}
	return committed, nil
}

// fetchStored returns what the group has for a partition, once no transaction has an offset of it.
// The request names the partition: a list of all offsets leaves out one whose first commit is
// decided but not yet applied.
func (r *redrive) fetchStored(ctx context.Context, topic string, partition int32) (stored storedPlace, err error) {
	err = r.client.persist(ctx, func(ctx context.Context) error {
		q := kmsg.OffsetFetchRequest{Group: r.name(), RequireStable: true,
			Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{partition}}}}
		response, err := q.RequestWith(ctx, r.client.producer)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		offsets.RefreshCoordinator(ctx, r.client.producer, r.name(), err)
		switch {
		case errors.Is(err, kerr.GroupIDNotFound):
			return nil
		case err != nil:
			return fault.WithRemedy(err)
		case len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1:
			return offsets.ErrNotListed
		}
		p := response.Topics[0].Partitions[0]
		stored = storedPlace{max(p.Offset, 0), *cmp.Or(p.Metadata, new(""))}
		return fault.WithRemedy(kerr.ErrorForCode(p.ErrorCode))
	})
	if err != nil {
		return storedPlace{}, fmt.Errorf("group %s: %w", r.name(), err)
	}
	return stored, nil
}

// loadPlace returns the stored place of a partition.
func (r *redrive) loadPlace(ctx context.Context, topic string, partition int32) (redrivePlace, error) {
	stored, err := r.fetchStored(ctx, topic, partition)
	place := redrivePlace{topic: topic, partition: partition, offset: stored.offset, stored: stored}
	if strings.HasPrefix(stored.metadata, "[") { // a reset writes other metadata
		err = json.Unmarshal([]byte(stored.metadata), &place.passes)
	}
	if last := len(place.passes) - 1; err == nil && last >= 0 && place.passes[last].End == 0 {
		place.topicID = place.passes[last].TopicID
		place.newest = place.passes[last].Newest
		place.left, err = decodeLeftLetters(place.passes[last].Left)
		place.passes = place.passes[:last]
	}
	return place, err
}

// checkPlace clears the place of a topic that was created again, whose deletion a coordinator has
// missed. A restored or mirrored topic can have another id too, but begins with an old letter.
func (r *redrive) checkPlace(ctx context.Context, p *redrivePlace, start, end int64) error {
	was, q := p.topicID, kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &p.topic}}}
	err := r.client.persist(ctx, func(ctx context.Context) error {
		response, err := q.RequestWith(ctx, r.client.producer)
		if err != nil || len(response.Topics) != 1 {
			return fault.WithRemedy(cmp.Or[error](err, kerr.UnknownServerError))
		}
		p.topicID = uuidText(response.Topics[0].TopicID)
		return fault.WithRemedy(kerr.ErrorForCode(response.Topics[0].ErrorCode))
	})
	if err != nil || was == "" || was == p.topicID {
		return err
	}
	errChecked := errors.New("the first letter was checked")
	err = r.client.scan(ctx, p.topic, p.partition, start, end, func(first *kgo.Record) error {
		if first.Timestamp.UnixMilli() > p.newest {
			p.offset = 0
			p.passes = nil
			p.left = nil
		}
		return errChecked
	})
	if errors.Is(err, errChecked) {
		return nil
	}
	return err
}

// movePlace adds a new place to the producer's transaction, unless another call has moved the old
// one.
func (r *redrive) movePlace(ctx context.Context, p *txnProducer, old, moved redrivePlace) error {
	present, err := r.loadPlace(ctx, old.topic, old.partition)
	if err != nil {
		return err
	}
	if present.stored != old.stored {
		return fmt.Errorf("the offsets of group %s have changed: %w", r.name(), ErrFenced)
	}
	offset := txn.Offset{Topic: moved.topic, Partition: moved.partition, Next: moved.offset, LeaderEpoch: -1, Metadata: moved.metadata()}
	err = r.sendOffsets(ctx, p, offset)
	if errors.Is(err, kerr.OffsetMetadataTooLarge) && len(moved.left) > len(moved.passes) {
		return fmt.Errorf("too many letters that cannot be returned lie between the others: "+
			"remove their cause, or raise the broker's offset.metadata.max.bytes (%w)", err)
	}
	if errors.Is(err, kerr.OffsetMetadataTooLarge) {
		return fmt.Errorf("too many different filters were used: return all letters once (%w)", err)
	}
	return fault.Explain("group "+r.name(), err)
}

// renewPlaces commits the places again that the call has not moved. Kafka expires each offset by
// the time of its commit, so a daily redrive would return a quiet partition's letters every week.
//
// The offsets are read within the transaction. A call that moves them later has fenced this one.
func (r *redrive) renewPlaces(ctx context.Context, partitions []*letterPartition) error {
	unmoved := slices.DeleteFunc(slices.Clone(partitions), func(p *letterPartition) bool {
		return p.loaded == storedPlace{} || p.place.stored != p.loaded
	})
	if len(unmoved) == 0 {
		return nil
	}
	renew := func(ctx context.Context, producer *txnProducer) error {
		var all []txn.Offset
		for _, p := range unmoved {
			stored, err := r.fetchStored(ctx, p.place.topic, p.place.partition)
			if err != nil {
				return err
			}
			all = append(all, txn.Offset{Topic: p.place.topic, Partition: p.place.partition, Next: stored.offset,
				LeaderEpoch: -1, Metadata: stored.metadata})
		}
		if err := r.sendOffsets(ctx, producer, all...); err != nil {
			return fault.Explain("group "+r.name(), err)
		}
		return producer.CommitOffsetsAlone(ctx)
	}
	return r.client.transact(ctx, r.pool, func(context.Context) error { return nil }, renew)
}

func (r *redrive) sendOffsets(ctx context.Context, p *txnProducer, all ...txn.Offset) error {
	return r.client.persist(ctx, func(ctx context.Context) error {
		return p.SendOffsets(ctx, r.name(), txn.NoMember, all)
	})
}
