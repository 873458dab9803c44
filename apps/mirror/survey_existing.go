package mirror

import (
	"context"
	"fmt"

	"github.com/troupe-broker/troupe/internal/protocol"
)

// planExisting reports what becomes of a topic of this cluster that has the name of t.
func (s *survey) planExisting(ctx context.Context, t *topic, one *protocol.MirrorPlannedTopic) error {
	local := s.img.Topic(t.name)
	if local == nil || s.copyOf(s.img, t.name) != nil {
		return nil
	}
	a, err := s.adopter.compareExisting(ctx, t, local)
	if err != nil {
		return fmt.Errorf("%s: %w", t.name, err)
	}
	one.Exists = true
	one.Conflict = a.conflict
	if a.conflict == "" {
		one.SetAside, one.CopiedAgain = a.counts()
	}
	return nil
}

// noteOnlyHere reports the topics that a failback finds here and not at the source.
func (s *survey) noteOnlyHere(source *listing) {
	for t := range s.img.Topics() {
		if s.Failback && !t.Internal && s.selectsTopic(t.Name) && source.topics[t.Name] == nil {
			s.plan.OnlyHere = append(s.plan.OnlyHere,
				"The topic "+t.Name+" stays. Delete it if it was deleted there"+backupFirst(t.Name)+".")
		}
	}
}
