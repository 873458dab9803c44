package mirror

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/apps/mirror/rejoin"
	"github.com/troupe-broker/troupe/internal/client/fault"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// readTakeover asks the source what it has taken over from this cluster. The result is zero from
// Kafka, and if the mirror's user may not ask.
func (d *adopter) readTakeover(ctx context.Context, img *image.Image, topic string) (mirroring.Takeover, error) {
	if !d.link.hasCuts {
		return mirroring.Takeover{}, nil
	}
	query := mirroring.Query{Takeover: &mirroring.TakeoverQuery{Cluster: img.Cluster, Topic: topic}}
	reply, err := step(ctx, d.link.source.kafka, query)
	if fault.IsOneOf(err, errNoMirroring, kerr.ClusterAuthorizationFailed) {
		return mirroring.Takeover{}, nil
	}
	return reply.Takeover, err
}

// runFor is run for a job. A failback first gets the options of the mirror that it reverses.
func (s *survey) runFor(ctx context.Context, q *protocol.MirrorJob) (*protocol.MirrorPlan, error) {
	if q.NoInherit {
		return s.run(ctx)
	}
	if !s.Failback {
		return s.runAgain(ctx)
	}
	mirrors, err := s.readFirstMirrors(ctx)
	if err != nil {
		return nil, s.unreachable(err)
	}
	var flags []string
	if len(mirrors) > 0 {
		first, err := rejoin.Choose(mirrors, s.Topics)
		if err != nil {
			return nil, err
		}
		if q.BytesPerSecond != nil { // the command has a rate, which may be 0
			first.BytesPerSecond = 0
		}
		flags = rejoin.Inherit(&s.MirrorDefinition, first)
	}
	var plan *protocol.MirrorPlan
	err = s.definition.check(s.img)
	if err == nil {
		plan, err = s.run(ctx)
	}
	if err != nil {
		return nil, withInherited(err, flags)
	}
	plan.Inherited = flags
	if len(mirrors) == 0 && s.hasCuts {
		plan.LeftBehind = append(plan.LeftBehind,
			"The first mirror's filters and options: the source does not report them. Repeat any that it had.")
	}
	return plan, nil
}

func (s *survey) readFirstMirrors(ctx context.Context) (all []protocol.MirrorDefinition, err error) {
	source, err := s.source.describe(ctx, false, []string{}...)
	if err != nil {
		return nil, err
	}
	err = insist(ctx, func() error {
		if err := s.findCuts(ctx, source); err != nil {
			return err
		}
		takeover, err := s.adopter.readTakeover(ctx, s.img, "")
		all = takeover.Mirrors
		return err
	})
	return all, err
}

// withInherited names the flags that may have caused an error, although nobody has typed them.
func withInherited(err error, flags []string) error {
	if len(flags) == 0 {
		return err
	}
	return fmt.Errorf("%w. Without --no-inherit, the mirror has %s", err, text.Clip(strings.Join(flags, " "), 400))
}
