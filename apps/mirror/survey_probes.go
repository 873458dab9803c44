package mirror

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// findLimits reports the optional parts of the protocol that the source lacks.
func (s *survey) findLimits(ctx context.Context, source *listing) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName = "troupe"
	q.ClientSoftwareVersion = "mirror"
	r, err := q.RequestWith(ctx, s.source.kafka)
	if err != nil && !isUnsupported(err) {
		return err
	}
	offered := kversion.Stable()
	if err == nil && r.ErrorCode == 0 {
		offered = kversion.FromApiVersionsResponse(r)
	}
	s.plan.LeftBehind = append(s.plan.LeftBehind, limitsOf(offered, source, s.SkipACLs)...)
	return nil
}

// findCuts finds what the source offers, above all whether it takes cuts.
func (s *survey) findCuts(ctx context.Context, source *listing) error {
	if err := s.findLimits(ctx, source); err != nil {
		return err
	}
	_, err := step(ctx, s.source.kafka, mirroring.Query{Cut: &mirroring.CutQuery{}})
	switch {
	case errors.Is(err, errNoMirroring), isUnsupported(err):
		return nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		s.plan.MissingRights = append(s.plan.MissingRights, "Describe on the cluster, for its cuts")
	case err != nil && !errors.Is(err, kerr.NotController):
		return err
	}
	s.plan.HasCuts = true
	s.hasCuts = true
	return nil
}
