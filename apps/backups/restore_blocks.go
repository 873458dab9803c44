package backups

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// missingBlocks returns the blocks that only the backup has. They are restored even without users
// and rules, since tokens and certificates need neither.
func (r *restoration) missingBlocks(existing []backup.Block) []backup.Block {
	return filter(r.catalog.Blocks, func(b backup.Block) bool {
		return !slices.ContainsFunc(existing, func(e backup.Block) bool { return e.Name == b.Name })
	})
}

// addBlocks leaves out, with a warning, a block that the restoring user may not set.
func (r *restoration) addBlocks(ctx context.Context, all []backup.Block) error {
	for _, b := range all {
		err := persist(ctx, r.Patience, func() error {
			_, err := blocks.Ask(ctx, r.client, protocol.BlockQuery{Set: new(protocol.Block(b))})
			return classify(err)
		})
		if errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
			r.warnf("the block of %s is left out, so set it with 'troupe user block': %v", b.Name, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}
