package mirror

import (
	"context"
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// isRecreated reports whether the source has another topic under the name of a copy.
func (o *observation) isRecreated(t *image.Topic) bool {
	source := o.topics[t.Name]
	return source != nil && source.err == nil && !sameTopic(t.Mirror, source.id)
}

// countRecreated returns the records of each such topic, as far as the source answers.
func (l *link) countRecreated(ctx context.Context, img *image.Image, o *observation) map[string]int64 {
	var all []partition
	for t := range img.TopicsOfMirror(l.name) {
		if t.IsMirrored() && o.isRecreated(t) {
			all = append(all, partitionsOf(o.topics[t.Name])...)
		}
	}
	if len(all) == 0 {
		return nil
	}
	starts, _ := l.source.offsets(ctx, logStart, all)
	ends, _ := l.source.offsets(ctx, highWatermark, all)
	counts := map[string]int64{}
	for p, start := range starts {
		counts[p.topic] += max(ends[p]-start, 0)
	}
	return counts
}

// staleOrigins returns, by stream, the copies that it takes messages from and that no longer follow
// the source, or have another id. The stream's position in them is that of the source's topic.
func (l *link) staleOrigins(img *image.Image, o *observation, layers setting.Layers) map[string][]string {
	var stale, withOtherID []string
	for t := range img.TopicsOfMirror(l.name) {
		if t.Mirror.Stopped != "" || o.isRecreated(t) {
			stale = append(stale, t.Name)
		} else if !sameTopic(t.Mirror, t.ID) {
			withOtherID = append(withOtherID, t.Name)
		}
	}
	if len(stale)+len(withOtherID) == 0 {
		return nil
	}
	all := map[string][]string{}
	for _, t := range copiedStreams(img, l.name) {
		settings := setting.TopicFrom(valuesOf(t.Mirror.Settings), layers)
		d := config.FromTopic(t.Name, &settings, 1)
		for _, from := range config.Origins(&d.Stream) {
			name, _ := config.TopicOf(from.Name)
			if slices.Contains(stale, name) || (from != d.Stream.Mirror && slices.Contains(withOtherID, name)) {
				all[t.Name] = append(all[t.Name], name)
			}
		}
	}
	return all
}
