package sdk

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/deadletter"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// deadLettersSuffix makes the name of a topic that of its dead letters.
const deadLettersSuffix = ".dead-letters"

func (m *member) deadLettersOf(topic string) string {
	return cmp.Or(m.deadLetters, topic+deadLettersSuffix)
}

// letter returns the dead letter for a record.
func (m *member) letter(r *kgo.Record, reason error) *kgo.Record {
	return deadletter.New(r, m.deadLettersOf(r.Topic), m.group, reason)
}

// writeLetter is the handler's giveUp for Consume. An error that a wait can cure is tried again.
func (m *member) writeLetter(ctx context.Context, r *kgo.Record, reason error) ([]*kgo.Record, error) {
	letter := m.letter(r, reason)
	for {
		attempt := *letter
		err := m.client.write(ctx, &attempt)
		switch {
		case err == nil:
			m.scheduler.countLetter(m.client.metrics.countsOf(r.Topic, m.group), r, letter, reason)
			return nil, nil
		case fault.TooLarge(err) && deadletter.Shorten(letter, r):
		case fault.Incurable(err), fault.Refused(err), errors.Is(err, kerr.UnknownTopicOrPartition):
			m.fail(letterError(r, reason, err))
			return nil, err
		default:
			return nil, err
		}
	}
}

func (s *scheduler) countLetter(counts *groupCount, r, letter *kgo.Record, reason error) {
	counts.deadLetters.Add(1)
	s.log.error("a record was written to the dead letters", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset,
		"dead letters", letter.Topic, "err", reason)
}

func letterError(r *kgo.Record, reason, err error) error {
	return fmt.Errorf("offset %d of %s/%d cannot be handled (%s), and not be written to the dead letters: %w",
		r.Offset, r.Topic, r.Partition, reason.Error(), err)
}
