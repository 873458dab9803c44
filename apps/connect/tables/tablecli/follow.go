package tablecli

import (
	"context"
	"errors"
	"time"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
)

const (
	// The time between two views grows with the tables, as their cost does.
	pollInterval, pollPerTable, pollIntervalMax = 200 * time.Millisecond, 2 * time.Millisecond, 2 * time.Second
	// reactionTime is how long a source can take to react after a request or its start.
	reactionTime = 3 * time.Second
	// failurePatience is how long --until-idle lets a failed task try again, at least.
	failurePatience = 15 * time.Second
)

// tender does the periodic work for the state of a sync. It reports whether it has sent a request.
type tender func(context.Context, view) (hasAsked bool, err error)

// follow prints the progress until ctx ends, or the sync is idle. tend can be nil.
func (s *syncCommand) follow(ctx context.Context, foreground *worker.Foreground, tend tender) error {
	idle := idleness{limit: s.untilIdle, hasTables: s.expected > 0}
	for pause := pollInterval; ctx.Err() == nil; delay.For(ctx, pause) {
		v := newView(foreground.Statuses())
		pause = min(max(pollInterval, time.Duration(len(v.tables.Tables))*pollPerTable), pollIntervalMax)
		if tend != nil {
			hasAsked, err := tend(ctx, v)
			if err != nil && ctx.Err() == nil {
				return err
			}
			if hasAsked {
				idle.earliest = time.Now().Add(reactionTime)
			}
		}
		s.out.update(time.Now(), v)
		if !idle.isOver(time.Now(), v) {
			continue
		}
		if len(v.errors) > 0 {
			return errUnfinished
		}
		if foreground.IsCaughtUp(ctx) && idle.isOver(time.Now(), newView(foreground.Statuses())) {
			return nil
		}
	}
	if s.untilIdle > 0 {
		return errUnfinished
	}
	return nil
}

var errUnfinished = errors.New("the sync has ended before it was idle, so the copies may be behind")

// idleness decides when --until-idle ends a sync.
type idleness struct {
	// limit is 0 for a sync that runs on.
	limit     time.Duration
	hasTables bool
	// records and isFailed are from the time activeAt, at which the sync was last seen to work.
	records  int64
	isFailed bool
	activeAt time.Time
	// earliest is the time before which the source may still begin a reading.
	earliest time.Time
}

func (i *idleness) isOver(now time.Time, v view) bool {
	isFailed := len(v.errors) > 0
	if !v.isRunning || i.earliest.IsZero() {
		i.earliest = now.Add(reactionTime)
	}
	isBusy := !v.isSettled() || v.records != i.records || (i.hasTables && len(v.tables.Tables) == 0)
	if i.activeAt.IsZero() || isFailed != i.isFailed || (isBusy && !isFailed) {
		i.records = v.records
		i.isFailed = isFailed
		i.activeAt = now
	}
	if isFailed {
		return i.limit > 0 && now.Sub(i.activeAt) >= max(i.limit, failurePatience)
	}
	return i.limit > 0 && now.Sub(i.activeAt) >= i.limit && !now.Before(i.earliest)
}
