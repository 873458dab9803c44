package history

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/partition"
	"github.com/troupe-broker/troupe/persistence/logview"
)

// topicRemote returns how a topic uses the object store.
func (s *Sources) topicRemote(img *image.Image, topic string) setting.Remote {
	own := img.Config(message.ResourceTopic, topic)
	if !setting.AsksForTiering(own) {
		return setting.Remote{}
	}
	return setting.TopicFrom(own, img.Layers(s.Stage.Node(), s.Static)).Remote
}

// uploadedBytes returns how many of a replica's bytes a new replica does not copy. view is nil for
// a closed log, which a leader has only after it has uploaded everything.
func uploadedBytes(remote *setting.Remote, tier *logview.Tier, view logview.View, bytes int64) int64 {
	switch {
	case !remote.CopyTailOnly || !tier.HasRecords() || bytes < 0:
		return 0
	case view != nil:
		b := view.Bounds()
		return max(bytes-partition.BatchBytes(view, max(tier.End, b.LogStart), b.LogEnd, bytes), 0)
	case remote.Copy:
		return bytes
	}
	return 0
}
