package backups

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

// endInitialPasswords restores the deletions of users, whose passwords may still be in the nodes'
// sasl.jaas.config. It is the last step, since this restore can run with such a password.
func (r *restoration) endInitialPasswords(ctx context.Context) error {
	if len(r.Topics) > 0 || !r.wants(Users) {
		return nil
	}
	own := r.cluster.FirstAdministrator
	others := filter(r.catalog.DeletedUsers, func(name string) bool { return name != own })
	for some := range slices.Chunk(others, itemsPerRequest) {
		if _, err := r.markDeleted(ctx, some); err != nil {
			return err
		}
	}
	if len(others) == len(r.catalog.DeletedUsers) {
		return nil
	}
	isMarked, err := r.markDeleted(ctx, []string{own})
	if isMarked {
		r.warnf("%s is a deleted user in the backup, so its password in sasl.jaas.config has ended: "+
			"log in as a restored user", own)
	}
	return err
}

// markDeleted makes a warning of a refusal, since all else is restored by now.
func (r *restoration) markDeleted(ctx context.Context, names []string) (isMarked bool, err error) {
	_, err = r.ask(ctx, restoring.Query{DeletedUsers: names})
	if err == nil || isTransient(err) || ctx.Err() != nil {
		return err == nil, err
	}
	r.warnf("a password in sasl.jaas.config counts again for the deleted %s, so remove it there: %v",
		text.List(names), err)
	return false, nil
}
