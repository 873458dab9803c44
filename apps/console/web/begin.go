package web

import (
	"context"
	"time"

	"github.com/troupe-broker/troupe/internal/client/panics"
)

// lateness is how long a load has after the end of its context to return what it has got.
const lateness = 250 * time.Millisecond

// Begin starts a load, and returns the function that waits for it. That gives up soon after ctx has
// ended, even if the load does not: franz-go ignores contexts while a broker that has accepted a
// connection is silent. A panic of the load becomes its error.
func Begin[T any](ctx context.Context, load func() (T, error)) func() (T, error) {
	var result T
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		result, err = panics.Get(load)
	}()
	return func() (none T, _ error) {
		select {
		case <-done:
		case <-ctx.Done():
		}
		select {
		case <-done:
		case <-time.After(lateness):
			return none, ctx.Err()
		}
		return result, err
	}
}
