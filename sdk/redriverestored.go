package sdk

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/fault"
)

// restoreEpochStep is the least by which a restore or a failover raises a partition's leader epoch.
const restoreEpochStep = 10_000

// isRestored reports whether the record of a letter is from before a restore or a failover. These
// give a topic a new id if the cluster has had the old one, but records keep their leader epochs.
func (r *redrive) isRestored(ctx context.Context, letter *Letter, record *kgo.Record) (bool, error) {
	if r.described.Topic != letter.Topic {
		err := r.client.persist(ctx, func(ctx context.Context) error {
			m, err := r.admin.Metadata(ctx, letter.Topic)
			if err == nil {
				err = m.Topics.Error()
			}
			if err == nil {
				r.described = m.Topics[letter.Topic]
			}
			return fault.WithRemedy(err)
		})
		if err != nil {
			return false, err
		}
	}
	return r.described.Partitions[letter.Partition].LeaderEpoch-record.LeaderEpoch >= restoreEpochStep, nil
}
