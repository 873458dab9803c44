package mirror

import (
	"context"
	"slices"
	"time"
)

const (
	// lanesWanted is the number of lanes among which a copier divides a backlog at a distance.
	lanesWanted = 6
	// branchPause is the least time between two divisions of a lane, since each branch logs in.
	branchPause = 5 * time.Second
)

// hasBacklog reports whether the last response has left records at the source.
func (a attempt) hasBacklog() bool { return a.phase == fetching && a.sourceEnd > a.fetchAt }

// divide hands most of the partitions with a backlog to branches: lanes with connections of their
// own, which end when they have caught up. The link then stays busy while a lane waits for its
// response, and no single TCP window limits the rate. The lane has no fetch in flight.
func (l *lane) divide(ctx context.Context) {
	if l.isBranch || !l.size.wantsMoreLanes() || time.Since(l.dividedAt) < branchPause {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	behind := slices.DeleteFunc(l.ready(), func(a attempt) bool { return !a.hasBacklog() })
	shares := min(len(behind), lanesWanted/len(l.lanes), lanesWanted-l.laneCount()+1)
	for share := 1; share < shares; share++ {
		branch := &lane{copier: l.copier, broker: l.broker, size: l.size, isBranch: true}
		for i := share; i < len(behind); i += shares {
			l.branchOf[behind[i].id] = branch
		}
		l.branches++
		l.dividedAt = time.Now()
		l.running.Go(func() { branch.runBranch(ctx) })
	}
}

func (l *lane) runBranch(ctx context.Context) {
	source := l.node.connectSource(l.Source, l.sourceCluster)
	defer source.close()
	if source.reach(ctx) == nil {
		l.copyFrom(ctx, source)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.branches--
	for id, branch := range l.branchOf {
		if branch == l {
			delete(l.branchOf, id)
		}
	}
}

// ready returns the partitions that the lane may fetch now. The caller holds the lock.
func (l *lane) ready() []attempt {
	attempts := slices.DeleteFunc(l.due(fetching), func(a attempt) bool {
		branch := l.branchOf[a.id]
		isOwn := branch == l || (branch == nil && !l.isBranch)
		return !isOwn || l.leaderOf(a.partitionCopy) != l.broker
	})
	if l.isBranch && !slices.ContainsFunc(attempts, attempt.hasBacklog) {
		return nil
	}
	return attempts
}

// laneCount includes the branches. The caller holds the lock.
func (c *copier) laneCount() int { return len(c.lanes) + c.branches }
