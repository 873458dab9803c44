package tablecli

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

const (
	// lockPatience is how long a lock may outlast a killed process.
	lockPatience = 2 * time.Second
	lockInterval = 50 * time.Millisecond
	// claimInterval keeps the session of a claim alive.
	claimInterval = 10 * time.Second
)

var errClaimed = errors.New("runs elsewhere: stop it first, or choose another --name for a second sync")

// claim is an advisory lock in the source, which keeps a sync from being started twice. Two runs
// would interrupt each other for ever. Correctness does not rest on it.
type claim struct {
	pipeline *pipeline
	// session is nil while the source is down.
	session *session
	// foundSlot is set if a strict claim has found the sync's slot.
	foundSlot bool
	release   func()
}

// claimSource keeps the claim until its release. A strict claim needs a source that answers, and a
// slot that no worker reads.
func claimSource(ctx context.Context, p *pipeline, isStrict bool) (*claim, error) {
	c, end := &claim{pipeline: p}, time.Now().Add(lockPatience)
	err := c.renew(ctx, isStrict)
	for errors.Is(err, errClaimed) && time.Now().Before(end) && delay.For(ctx, lockInterval) {
		err = c.renew(ctx, isStrict)
	}
	if errors.Is(err, errClaimed) || (err != nil && isStrict) {
		c.closeSession()
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var renewing sync.WaitGroup
	renewing.Go(func() {
		defer c.closeSession()
		for delay.For(ctx, claimInterval) {
			_ = c.renew(ctx, false) // the capture reports an outage
		}
	})
	c.release = func() {
		cancel()
		renewing.Wait()
	}
	return c, nil
}

func (c *claim) renew(ctx context.Context, isStrict bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, claimInterval)
	defer cancel()
	if c.session == nil {
		c.session, err = openSession(ctx, c.pipeline.Source)
	}
	var isRead bool
	if err == nil && isStrict {
		c.foundSlot, isRead, err = c.session.findSlot(ctx, c.pipeline.name)
	}
	if err != nil {
		return err
	}
	isFree, err := c.session.tryLock(ctx, c.pipeline.name.slot())
	if err != nil { // the session is lost, or the server has no such locks
		c.closeSession()
	}
	if isRead || (err == nil && !isFree) {
		return fmt.Errorf("the sync %s %w", c.pipeline.name, errClaimed)
	}
	return nil
}

func (c *claim) closeSession() {
	if c.session != nil {
		c.session.close()
		c.session = nil
	}
}
