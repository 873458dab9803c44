package sdk

import (
	"context"

	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/client/level"
)

// holdFilter matches reasons as release 0.4 does while the cluster can return to it. That release
// would take a stored filter for a narrower one, and return the other letters again.
func (r *redrive) holdFilter(ctx context.Context) error {
	if !r.filter.Errors {
		return nil
	}
	return r.client.persist(ctx, func(ctx context.Context) error {
		isHeld, err := level.IsBelow(ctx, r.client.producer, level.Release040+1)
		r.filter.Errors = !isHeld
		return fault.WithRemedy(err)
	})
}
