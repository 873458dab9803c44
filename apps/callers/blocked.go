package callers

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/blocks"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// IsBlocked reports whether the brokers have blocked somebody, or refuse this login for a block.
func (l *Login) IsBlocked(ctx context.Context, who protocol.Visitor) (isBlocked bool, err error) {
	err = l.askSeeds(ctx, func(ctx context.Context, seed *kgo.Broker) (err error) {
		isBlocked, err = blocks.Check(ctx, seed, who)
		return err
	})
	if blocks.IsRefusal(err) {
		return true, nil
	}
	return isBlocked, err
}
