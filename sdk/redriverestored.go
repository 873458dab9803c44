package sdk

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// restoreEpochStep is the least by which a restore or a failover raises a partition's leader epoch.
const restoreEpochStep = 10_000

// isRestored reports whether a record with a leader epoch is from before a restore or a failover of
// its partition. These give a topic a new id if the cluster has had the old one, but records keep
// their leader epochs.
func (r *redrive) isRestored(ctx context.Context, topic string, partition, epoch int32) (bool, error) {
	if _, isKnown := r.described[topic]; !isKnown {
		err := r.client.persist(ctx, func(ctx context.Context) error {
			m, err := r.admin.Metadata(ctx, topic)
			if err == nil {
				err = m.Topics.Error()
			}
			if err == nil {
				r.described[topic] = m.Topics[topic]
			}
			return fault.WithRemedy(err)
		})
		if err != nil {
			return false, err
		}
	}
	return r.described[topic].Partitions[partition].LeaderEpoch-epoch >= restoreEpochStep, nil
}

var errRestoredAlone = errors.New("its dead-letter topic was restored from a backup, and its own topic was not, " +
	"so an earlier redrive may have returned it: --include-restored returns it anyway")

// checkRestored sets the Err of a letter that was restored without its record's topic. The restore
// has taken the progress back to the time of the backup, while the topic still has the records that
// were returned since. If both were restored, those records are gone too.
func (r *redrive) checkRestored(ctx context.Context, l *foundLetter) error {
	if r.options.IncludeRestored {
		return nil
	}
	isRestored, err := r.isRestored(ctx, l.DeadLetters, l.LetterPartition, l.from.LeaderEpoch)
	if err != nil || !isRestored {
		return err
	}
	original, err := r.source(ctx, &l.Letter)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return err
	}
	var epoch int32 // without the original, any restore of its topic counts
	if original != nil {
		epoch = original.LeaderEpoch
	}
	isRestored, err = r.isRestored(ctx, l.Topic, r.targetOf(&l.Letter), epoch)
	if !isRestored {
		l.Err = errRestoredAlone
	}
	return err
}
