package mirror

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/client/tagged"
	"github.com/troupe-broker/troupe/sdk/vitals"
)

// addTiers raises the sizes on disk to those of both tiers. Only Troupe reports them, so the size
// of a tiered topic of Kafka is estimated from the share of its offsets that are on disk.
func (s *survey) addTiers(ctx context.Context, sizes, starts, ends map[partition]int64, selected []*topic) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	names, leaders := []string{}, map[int32]bool{}
	for _, t := range selected {
		if s.hasCuts || s.settings[t.name].isTiered() {
			names = append(names, t.name)
			for _, leader := range t.leaders {
				leaders[leader] = true
			}
		}
	}
	if !s.hasCuts && len(names) > 0 {
		onDisk, _ := s.source.admin().ListLocalLogStartOffsets(ctx, names...) // else the sizes stay
		for p, size := range sizes {
			if o, has := onDisk.Lookup(p.topic, p.index); has && o.Err == nil && o.Offset > starts[p] {
				sizes[p] = int64(float64(size) * float64(ends[p]-starts[p]) / float64(max(ends[p]-o.Offset, 1)))
				if ends[p] <= o.Offset {
					delete(sizes, p)
				}
			}
		}
		return
	}
	field := tagged.Field{Tag: vitals.Tag, Unsupported: errors.ErrUnsupported}
	for leader := range leaders {
		var reply vitals.Reply
		// Without a reply, the sizes stay.
		_ = field.Ask(ctx, s.source.kafka.Broker(int(leader)), vitals.Query{Tiers: true}, &reply)
		for name, replicas := range reply.Tiers {
			for _, r := range replicas {
				at := partition{name, r.Partition}
				sizes[at] = max(sizes[at], r.Remote+r.Waiting)
			}
		}
	}
}

func (t topicSettings) isTiered() bool {
	const name = "remote.storage.enable"
	isDropped := func(clause string) bool { return strings.HasPrefix(clause, name) }
	return strings.EqualFold(valuesOf(t.kept)[name], "true") || slices.ContainsFunc(t.leftBehind, isDropped)
}
