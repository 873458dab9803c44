package sdk

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A redrive works in rounds, which bound its memory. A round first reads its letters to learn their
// records. It then reads the letters that were returned before, and notes only the same records.
// Finally it reads its letters again, and returns them.

// roundRecords limits the different records of a round. Tests lower it.
var roundRecords = 250_000

// letterPartition is a partition of a dead-letter topic.
type letterPartition struct {
	place redrivePlace
	// loaded is what the group had at the start of the redrive.
	loaded storedPlace
	// reached is the offset up to which earlier redrives had come.
	reached int64
	// start and end are its offsets at the start of the redrive.
	start, end int64
	// The present round has the offsets from next until before roundEnd.
	next, roundEnd int64
	// span ends with the last letter of the group that was read.
	span letterSpan
}

func (p *letterPartition) explain(err error) error {
	return fmt.Errorf("%s/%d: %w", p.place.topic, p.place.partition, err)
}

// runRound returns letters from the partitions' next offsets on. It reports whether more are left.
func (r *redrive) runRound(ctx context.Context, partitions []*letterPartition) (hasMore bool, err error) {
	r.failed = newFailedRecords()
	r.followed = map[string]*compactedTopic{}
	for _, p := range partitions {
		if err := r.planRound(ctx, p); err != nil {
			return false, p.explain(err)
		}
	}
	for _, p := range partitions {
		if err := r.readReturned(ctx, p); err != nil {
			return false, p.explain(err)
		}
	}
	for _, p := range partitions {
		if err := r.returnRound(ctx, p); err != nil {
			return false, p.explain(err)
		}
		p.next = p.roundEnd
		hasMore = hasMore || p.next < p.end
	}
	return hasMore, nil
}

// scanLetters calls each for the group's letters between two offsets of a partition.
func (r *redrive) scanLetters(ctx context.Context, p *letterPartition, start, end int64,
	each func(foundLetter) error) error {
	return r.client.scan(ctx, p.place.topic, p.place.partition, start, end, func(from *kgo.Record) error {
		p.place.newest = max(p.place.newest, from.Timestamp.UnixMilli())
		if headers := r.ownHeaders(from); headers != nil {
			return each(foundLetter{headers.describe(from), headers, from})
		}
		return nil
	})
}

// foundLetter is a letter with the record and the kind of headers that it was read from.
type foundLetter struct {
	Letter
	headers *letterHeaders
	from    *kgo.Record
}

var errRoundIsFull = errors.New("the round is full")

// planRound adds a partition's letters to the round, as far as it has room.
func (r *redrive) planRound(ctx context.Context, p *letterPartition) error {
	if r.failed.count() >= roundRecords {
		p.roundEnd = p.next
		return nil
	}
	p.roundEnd = p.end
	err := r.scanLetters(ctx, p, p.next, p.end, func(l foundLetter) error {
		if l.Err != nil || p.place.covers(l.Letter) || !r.filter.matches(l.Letter) || !r.mayReturn(l.from, l.Topic) {
			return nil
		}
		if r.failed.count() >= roundRecords {
			p.roundEnd = l.LetterOffset
			return errRoundIsFull
		}
		r.failed.expect(l)
		if _, err := r.learnTopic(ctx, l.Topic); err != nil {
			return err
		}
		r.expectNewer(l)
		return nil
	})
	if errors.Is(err, errRoundIsFull) {
		return nil
	}
	return err
}

// readReturned notes the round's records that have a letter which an earlier round or call has
// taken. A letter that could not be returned counts too, since it is tried again.
func (r *redrive) readReturned(ctx context.Context, p *letterPartition) error {
	if r.failed.count() == 0 {
		return nil
	}
	return r.scanLetters(ctx, p, p.start, min(p.place.reach(), p.end), func(l foundLetter) error {
		if l.Err == nil && (p.place.covers(l.Letter) || p.place.left.has(l.LetterOffset)) {
			r.failed.noteEarlier(l)
		}
		return nil
	})
}
