package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/apps/mirror/promotion"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// closeSource has a Troupe source refuse the producers of those topics that are now promoted, since
// their records would stay there. It follows the promotion, so one of the clusters always takes
// writes. A failure becomes a note.
//
// The topics are as they were before the promotion. One that the mirror no longer copied may still
// be in use at the source, and stays open.
func (p *promoter) closeSource(ctx context.Context, topics []promotion.Topic) {
	img, m := p.link.mirror()
	if p.keepsSourceWritable || m == nil || !m.HasCuts {
		return
	}
	var names []string
	for _, t := range topics {
		if now := p.link.copyOf(img, t.Name); p.state.Copies(t) && now != nil && now.Mirror.Promoted {
			names = append(names, t.Name)
		}
	}
	// The topics are promoted, whether or not the client still waits.
	open, err := p.link.source.closeTopics(context.WithoutCancel(ctx), names, img.Cluster)
	if len(open) > 0 {
		p.stillOpen = append(p.stillOpen, fmt.Sprintf("The source still takes writes to %s: %v. "+
			"To refuse them, run `troupe config set topic NAME %s=%s` there.",
			nameSome("topic", open), err, setting.PromotedTo, img.Cluster))
	}
}

// closeTopics marks topics as promoted to another cluster. It returns any that may lack the mark,
// and the first error.
func (c *cluster) closeTopics(ctx context.Context, names []string, target string) (open []string, first error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for some := range slices.Chunk(names, settingsPerRequest) {
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		for _, name := range some {
			q.Resources = append(q.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
				Configs: []settingChange{{Name: setting.PromotedTo, Value: &target}}})
		}
		r, err := q.RequestWith(ctx, c.kafka)
		if err != nil {
			open = append(open, some...)
			first = cmp.Or(first, err)
			continue
		}
		for _, result := range r.Resources {
			if err := fault.OfResponse(result.ErrorCode, result.ErrorMessage); err != nil {
				open = append(open, result.ResourceName)
				first = cmp.Or(first, err)
			}
		}
	}
	return open, first
}
