package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// onTakeover reports what the failback of another cluster starts from.
func onTakeover(q ownRequest, c stage.Context, query *mirroring.Query) {
	var reply mirroring.Takeover
	switch ask, t := query.Takeover, q.Image.Topic(query.Takeover.Topic); {
	case ask.Topic == "":
		reply.Mirrors = promotingMirrors(q.Image, ask.Cluster)
	case t == nil || !q.viewer().maySee(kmsg.ACLResourceTypeTopic, t.Name):
	case t.IsMirrored():
		reply.KeepsExpired = true
	default:
		reply.KeepsExpired = len(q.Image.QueuesOf(t.Name)) > 0
		reply.Ends = takeoverEnds(t)
		if cluster, id := promotedFrom(q.Image, t); cluster == ask.Cluster {
			reply.SourceID = id
		}
	}
	mirrorStep(q).reply(c, mirroring.Reply{Takeover: reply})
}

// takeoverEnds has the end 0 for a partition that was added after the promotion.
func takeoverEnds(t *image.Topic) []mirroring.TakeoverEnd {
	if len(t.Partitions) == 0 || t.Partitions[0].Mirror == nil {
		return nil
	}
	ends := make([]mirroring.TakeoverEnd, len(t.Partitions))
	for i, p := range t.Partitions {
		if p.Mirror != nil {
			ends[i] = mirroring.TakeoverEnd{Stable: p.Mirror.Stable, End: p.Mirror.End, Unclean: len(p.Unclean) > 0}
		}
	}
	return ends
}

// promotedFrom returns the cluster and the topic of which a topic was last a copy, if it is known.
func promotedFrom(img *image.Image, t *image.Topic) (cluster string, id message.TopicID) {
	if t.Mirror != nil && img.Mirror(t.Mirror.Mirror) != nil {
		return img.Mirror(t.Mirror.Mirror).SourceCluster, t.Mirror.SourceID
	}
	for _, m := range slices.Backward(img.FormerMirrors()) {
		if i := slices.IndexFunc(m.Topics, func(f message.FormerCopy) bool { return f.ID == t.ID }); i >= 0 {
			return m.SourceCluster, m.Topics[i].SourceID
		}
	}
	return "", id
}

// promotingMirrors returns the options of the mirrors of a cluster that were the last to copy some
// promoted topic.
func promotingMirrors(img *image.Image, cluster string) (all []protocol.MirrorDefinition) {
	hasPromoted, unclaimed := map[string]bool{}, map[message.TopicID]bool{}
	for t := range img.Topics() {
		if t.Mirror == nil {
			unclaimed[t.ID] = true
		} else if t.Mirror.Promoted {
			hasPromoted[t.Mirror.Mirror] = true
		}
	}
	for m := range img.Mirrors() {
		if m.SourceCluster == cluster && hasPromoted[m.Name] {
			all = append(all, protocol.MirrorOptions(m.Definition))
		}
	}
	for _, m := range slices.Backward(img.FormerMirrors()) {
		before := len(unclaimed)
		for _, t := range m.Topics {
			delete(unclaimed, t.ID)
		}
		if m.SourceCluster == cluster && len(unclaimed) < before {
			all = append(all, protocol.MirrorOptions(m.Options))
		}
	}
	return all
}
