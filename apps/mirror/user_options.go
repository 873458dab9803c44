package mirror

import (
	"context"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/apps/mirror/rejoin"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// endedMirrors returns the deleted mirrors, the oldest first, and then those that have only ended.
func endedMirrors(img *image.Image) (all []rejoin.Ended) {
	for _, m := range img.FormerMirrors() {
		all = append(all, rejoin.Ended{Name: m.Name, Cluster: m.SourceCluster, Options: m.Options})
	}
	for m := range img.Mirrors() {
		if m.HasCuts && m.State >= message.MirrorFailedOver {
			all = append(all, rejoin.Ended{Name: m.Name, Cluster: m.SourceCluster, Options: m.Definition})
		}
	}
	return all
}

// runAgain is run with the user options of an earlier mirror of the same source.
func (s *survey) runAgain(ctx context.Context) (*protocol.MirrorPlan, error) {
	ended := endedMirrors(s.img)
	if len(ended) == 0 {
		return s.run(ctx)
	}
	source, err := s.source.describe(ctx, false, []string{}...)
	if err != nil {
		return nil, s.unreachable(err)
	}
	flags := rejoin.InheritUsers(&s.MirrorDefinition, rejoin.Predecessor(ended, s.name, source.cluster))
	plan, err := s.run(ctx)
	if err != nil {
		return nil, withInherited(err, flags)
	}
	plan.Inherited = flags
	return plan, nil
}

// checkCopyUsers refuses a new value of CopyUsers that a creation would refuse.
func (l *link) checkCopyUsers(ctx context.Context) error {
	img, m := l.mirror()
	if m == nil {
		return errDeleted
	}
	if err := l.checkUserOptions(); err != nil || !l.CopyUsers {
		return err
	}
	if err := l.source.reach(ctx); err != nil {
		return l.unreachable(err)
	}
	s := &survey{link: l, img: img}
	if err := s.findAccounts(ctx); err != nil {
		return l.unreachable(err)
	}
	return s.missingRights()
}
