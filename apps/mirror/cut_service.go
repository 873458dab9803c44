package mirror

import (
	"context"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/apps/backups"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

const (
	// cutInterval is the pause between two cuts. It is longer if they take long.
	cutInterval = 500 * time.Millisecond
	// cutInterest is for how long cuts are taken after the last query.
	cutInterest = 5 * time.Second
	// cutTimeout allows the first cut to read the offsets of all groups.
	cutTimeout = 15 * time.Second
)

// cutService takes cuts of this cluster while the mirrors of others ask for them. They all get the
// same cuts, so no client can have commits paused more often.
type cutService struct {
	node *Node

	mu sync.Mutex
	// lifetime is nil before the runner runs.
	lifetime context.Context
	runs     bool
	askedAt  time.Time
	cut      *mirroring.Cut
	err      error
}

func (s *cutService) open(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lifetime = ctx
}

func (s *cutService) last() (*mirroring.Cut, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.askedAt = time.Now()
	if !s.runs && s.lifetime != nil {
		s.runs = true
		go s.run(s.lifetime)
	}
	return s.cut, s.err
}

func (s *cutService) run(ctx context.Context) {
	local := s.node.connect()
	defer local.close()
	cutter := backups.NewCutter(local.kafka)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	repeat(ctx, cutInterval, nil, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, cutTimeout)
		defer cancel()
		if !s.note(cutter.Take(ctx)) {
			stop()
		}
	})
}

// note keeps the result of an attempt, and reports whether another one is wanted.
func (s *cutService) note(cut *mirroring.Cut, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	if err == nil {
		s.cut = cut
	} else {
		s.node.Log.Debug("no cut taken for a mirror", "err", err)
	}
	if time.Since(s.askedAt) > cutInterest {
		s.runs = false
		s.cut = nil
		s.err = nil
	}
	return s.runs
}
