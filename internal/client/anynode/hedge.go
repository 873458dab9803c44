package anynode

import (
	"context"
	"time"
)

// hedgeDelay is how long a request has before the same one goes to the next broker.
const hedgeDelay = time.Second

// Hedge calls request, and again beside it while no call has returned, at most three times. It
// returns the first result. A client takes its brokers and seeds in turn, and a connection to a
// frozen one outlasts its context.
func Hedge[R any](ctx context.Context, request func(context.Context) (R, error)) (R, error) {
	const callsMax = 3
	type result struct {
		response R
		err      error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, callsMax)
	for calls := 1; ; calls++ {
		go func() {
			response, err := request(ctx)
			results <- result{response, err}
		}()
		var late <-chan time.Time
		if calls < callsMax {
			late = time.After(hedgeDelay)
		}
		select {
		case r := <-results:
			return r.response, r.err
		case <-late:
		}
	}
}
