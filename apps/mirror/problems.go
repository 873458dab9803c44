package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// problems are the last errors of a conductor's parts.
//
// A failover or a promotion ends all of them. Most parts stop with it and never report a success,
// so the outage that has caused a failover would otherwise stay in the status.
type problems struct {
	mu sync.Mutex
	// since has when each part began to fail.
	since map[string]time.Time
	// lasting are the errors that have not passed within problemPatience.
	lasting map[string]string
	// hasEnded is set if the errors are from after the failover or the promotion.
	hasEnded bool
}

// problemPatience is how long a part may fail before that is reported. Elections take less.
const problemPatience = 3 * time.Second

// lockProblems returns the problems of the mirror's present state. The caller unlocks them.
func (l *link) lockProblems() *problems {
	p := &l.problems
	p.mu.Lock()
	_, m := l.mirror()
	hasEnded := m != nil && m.State >= message.MirrorFailedOver
	if p.since == nil || hasEnded != p.hasEnded {
		p.since = map[string]time.Time{}
		p.lasting = map[string]string{}
		p.hasEnded = hasEnded
	}
	return p
}

// report keeps the result of a part's last step for the status, and logs when a problem begins.
func (l *link) report(ctx context.Context, what string, err error) {
	p := l.lockProblems()
	defer p.mu.Unlock()
	switch since, failed := p.since[what]; {
	case err == nil || ctx.Err() != nil:
		delete(p.since, what)
		delete(p.lasting, what)
	case !failed:
		p.since[what] = time.Now()
	case time.Since(since) > problemPatience:
		if p.lasting[what] == "" {
			l.node.Log.Warn("a mirror has a problem: "+what, "mirror", l.name, "err", err)
		}
		p.lasting[what] = fmt.Sprintf("%s: %v", what, err)
	}
}

func (l *link) lastingProblems() []string {
	p := l.lockProblems()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Values(p.lasting))
}
