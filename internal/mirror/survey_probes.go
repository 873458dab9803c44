package mirror

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

func (s *survey) findCuts(ctx context.Context, _ *listing) error {
	_, err := step(ctx, s.source.kafka, mirroring.Query{Cut: &mirroring.CutQuery{}})
	switch {
	case errors.Is(err, errNoMirroring), errors.Is(err, kerr.UnsupportedVersion):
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
