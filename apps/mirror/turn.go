package mirror

import "context"

// turn is a lock that is held across requests. A context ends the wait for it, and the simulator's
// clock moves meanwhile, which it would not for a sync.Mutex.
type turn chan struct{}

func newTurn() turn { return make(turn, 1) }

// take returns an error, and no turn, if the context ends first.
func (t turn) take(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// tryTake reports whether the turn was free.
func (t turn) tryTake() bool {
	select {
	case t <- struct{}{}:
		return true
	default:
		return false
	}
}

func (t turn) release() { <-t }
