package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/fetch"
	"github.com/troupe-broker/troupe/internal/client/squeeze"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// RedriveOptions selects the dead letters for Client.Redrive. The zero value selects all but
// those of cancelled and purged jobs.
type RedriveOptions struct {
	// DeadLetters has the topics with the letters. By default these are NAME.dead-letters for each
	// topic for which the group has committed offsets, or the dead-letter topic of a share group.
	// If there is no such topic, they are Spring's NAME-dlt, NAME.DLT and error.NAME.GROUP.
	DeadLetters []string
	// Connector is the name of the sink connector whose group it is, unless that is connect-NAME.
	Connector string
	// Reason selects the letters whose Reason or HandlerError contains this text, ignoring case.
	// The causes of a Java exception count too.
	// Cancelled and purged jobs return only if it is part of their Reason.
	Reason string
	// IgnoreBadTimes returns jobs whose delivery time was unreadable or too distant without that
	// time, so they run at once. Otherwise the letter of an unreadable time gets an Err.
	IgnoreBadTimes bool
	// ReplaceNewer returns a letter to a compacted topic even if its key has a newer value there.
	ReplaceNewer bool
	// RepeatForOthers returns letters to a topic that other groups read. Otherwise the redrive ends
	// with ErrOtherGroups, unless the broker keeps the records from all of these.
	RepeatForOthers bool
	// IncludeRestored returns the letters of a dead-letter topic that was restored from a backup
	// without their own topic. Otherwise they get an Err, since they may have been returned before.
	IncludeRestored bool
	// Since and Until select the letters that were written from Since on, and before Until.
	Since, Until time.Time
	// DryRun writes nothing.
	DryRun bool
	// Report is called for each selected letter, after the commit that has returned it.
	Report func(Letter)
	// Skipped is called in place of Report for each letter that is Repeated or Superseded. Later
	// calls pass over these letters.
	Skipped func(Letter)
	// Withheld is called for each cancelled or purged job that stays because Reason is empty.
	Withheld func(Letter)
	// Note is called with a sentence about records that stay, such as those without headers.
	Note func(string)
}

// Letter describes a dead letter.
type Letter struct {
	// DeadLetters, LetterPartition and LetterOffset are the place of the letter.
	DeadLetters     string
	LetterPartition int32
	LetterOffset    int64
	// Topic, Partition and Offset are the place of the record that has failed. The numbers are -1
	// for a connector that writes no context headers.
	Topic     string
	Partition int32
	Offset    int64
	Key       string
	Reason    string
	Time      time.Time
	// HandlerError is the last error of a queue's handler, or the message of a Java exception.
	HandlerError string
	// Addressed is set if other share groups skip the returned record. So do the consumer groups of
	// this package and Troupe's sink connectors, but not those of other clients.
	Addressed bool
	// Repeated is set if another letter stands for the same record.
	Repeated bool
	// Superseded is set if the record's key has a newer value in its compacted topic.
	Superseded bool
	// Err is set if the letter cannot be returned. Later calls try it again.
	Err error

	// causes has the exceptions that a Java exception wraps.
	causes string
}

// Redrive returns the dead letters of a group to the partitions that they came from, as new records
// without the dead letters' headers. It stops if other groups could get the records again: see
// [ErrOtherGroups]. It ends with the letters that existed at its start, and returns how many
// it has written.
//
// No letter is returned twice: its transactions keep its place as the offsets of the group
// NAME.redrive, which is also their transactional ID. Letters that the options leave out stay for
// later calls. Of two calls at the same time, one ends with ErrFenced.
//
// A record with several letters is returned once, while their topic still has the letter that has
// returned it. A record is not returned to a compacted topic that has a newer value of its key.
//
// A consumer group's letters can be from this package, Spring, Kafka Streams or Kafka Connect.
//
// The letters of a share group are those that the broker has written. If one has no copy of its
// record, that is read from its topic.
func (c *Client) Redrive(ctx context.Context, group string, options RedriveOptions) (returned int, err error) {
	if group == "" {
		return 0, errors.New("the group has no name")
	}
	if !options.Until.IsZero() && !options.Since.Before(options.Until) {
		return 0, errors.New("the time span for the letters is empty")
	}
	if !c.config.idempotent && !options.DryRun {
		return 0, errNotIdempotent
	}
	r := &redrive{client: c, admin: kadm.NewClient(c.producer), group: group, options: options,
		filter: newLetterFilter(options), partitions: map[string]int{},
		compacted: map[string]bool{}, producerIDs: map[int64]bool{}, described: kadm.TopicDetails{}}
	r.picker = fetch.Picker{Kafka: c.producer, Decompressor: c.producer.OptValue(kgo.WithDecompressor).(kgo.Decompressor)}
	r.openPool()
	defer func() { r.pool.close() }()
	err = r.run(ctx)
	return r.returned, err
}

// redrive is a call of Client.Redrive.
type redrive struct {
	client  *Client
	admin   *kadm.Client
	pool    *txnPool
	group   string
	options RedriveOptions
	filter  letterFilter
	// isOfShareGroup is known once the topics are found.
	isOfShareGroup bool
	// notes has the texts that the options' Note has had.
	notes []string
	// picker reads the records that their letters lack.
	picker fetch.Picker
	// described has the topics whose leader epochs were needed.
	described kadm.TopicDetails
	// squeezer is set while the pool is one for large records.
	squeezer squeeze.Compressor

	// sources has the topics for which the group has offsets.
	sources []string
	// partitions has the number of partitions of the topics that letters have named, and limits
	// their max.message.bytes.
	partitions map[string]int
	limits     sync.Map
	// compacted lacks the topics whose settings the user may not read.
	compacted map[string]bool
	returned  int
	// brokerSkips is set if the brokers keep addressed records from other share groups.
	brokerSkips bool
	// others has the other groups of each topic; nil until they are needed.
	others map[string][]otherGroup
	// producerIDs identifies the records that the call has written.
	producerIDs map[int64]bool
	// failed and followed belong to the present round.
	failed   failedRecords
	followed map[string]*compactedTopic
}

// name returns the name of the group that keeps the place.
func (r *redrive) name() string { return r.group + protocol.RedriveSuffix }

func (r *redrive) run(ctx context.Context) error {
	topics, err := r.findTopics(ctx)
	if err == nil {
		err = r.checkAddressing(ctx)
	}
	if err != nil {
		return err
	}
	var starts, ends kadm.ListedOffsets
	err = r.client.persist(ctx, func(ctx context.Context) (err error) {
		starts, err = r.admin.ListStartOffsets(ctx, topics...)
		if err == nil {
			ends, err = r.admin.ListCommittedOffsets(ctx, topics...)
		}
		return fault.WithRemedy(cmp.Or(err, starts.Error(), ends.Error()))
	})
	if err != nil {
		return fmt.Errorf("%s: %w", strings.Join(topics, ", "), err)
	}
	if !r.options.DryRun {
		if err := r.client.persist(ctx, r.fencePredecessor); err != nil {
			return err
		}
	}
	var partitions []*letterPartition
	deleted := map[string]int64{}
	for _, end := range ends.Offsets().Sorted() {
		start, _ := starts.Lookup(end.Topic, end.Partition)
		if end.At == 0 {
			continue
		}
		p := &letterPartition{start: start.Offset, end: end.At}
		p.place = redrivePlace{topic: end.Topic, partition: end.Partition}
		if err := r.openPartition(ctx, p); err != nil {
			return p.explain(err)
		}
		deleted[end.Topic] += max(p.start-p.reached, 0)
		if p.start < p.end {
			partitions = append(partitions, p)
		}
	}
	for _, topic := range topics {
		if deleted[topic] > 0 {
			r.note("%s has lost %s that no redrive of %s had reached, so dead letters may be missing",
				topic, text.Plural(deleted[topic], "offset"), r.group)
		}
	}
	for hasMore := true; hasMore && err == nil; {
		hasMore, err = r.runRound(ctx, partitions)
	}
	if err != nil || r.options.DryRun {
		return err
	}
	return r.renewPlaces(ctx, partitions)
}

// countPartitions returns 0 for a topic that does not exist.
func (r *redrive) countPartitions(ctx context.Context, topic string) (count int, err error) {
	err = r.client.persist(ctx, func(ctx context.Context) error {
		partitions, err := r.client.describeTopic(ctx, topic)
		count = len(partitions)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return nil
		}
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("%s: %w", topic, err)
	}
	return count, nil
}

// fencePredecessor ends a transaction that an earlier call has left open.
func (r *redrive) fencePredecessor(ctx context.Context) error {
	producer, err := r.pool.acquire(ctx)
	if err != nil {
		return err
	}
	defer r.pool.release(ctx, producer)
	return producer.Connect(ctx)
}

// openPartition loads the place of a partition whose letters lie between two offsets.
func (r *redrive) openPartition(ctx context.Context, p *letterPartition) (err error) {
	p.place, err = r.loadPlace(ctx, p.place.topic, p.place.partition)
	if err == nil {
		err = r.checkPlace(ctx, &p.place, p.start, p.end)
	}
	p.loaded = p.place.stored
	p.reached = p.place.reach()
	p.next = r.resume(&p.place, p.start)
	p.span.end = p.next
	return err
}

// resume returns the first offset to read in a partition whose log begins at start.
func (r *redrive) resume(place *redrivePlace, start int64) int64 {
	place.left.set(letterSpan{-1, start}, false)
	filter := r.filter
	if r.options.Withheld != nil {
		filter.Skips &^= withdrawnLetters
	}
	start = max(start, place.offset)
	first := max(start, place.resumption(filter))
	place.leavesKinds = first > start
	if len(place.left) > 0 {
		return min(first, place.left[0])
	}
	return first
}

// selects reports whether a letter is to be returned, or to be reported with its Err.
func (r *redrive) selects(place *redrivePlace, letter *Letter) bool {
	skipped := kindOf(*letter) & r.filter.Skips
	if skipped == 0 {
		return r.filter.matches(*letter)
	}
	place.leavesKinds = true
	if !r.filter.withAllKinds().matches(*letter) {
		return false
	}
	if skipped == withdrawnLetters {
		if r.options.Withheld != nil {
			r.options.Withheld(*letter)
		}
		return false
	}
	letter.Err = errUnreadableTime
	return true
}
