package mirror

import (
	"cmp"
	"context"
	"time"

	"github.com/troupe-broker/troupe/actors/jetstream/config"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// unexpiredStarts returns, for each partition of a topic, the source's first offset that is not due
// for deletion by its age. Two clusters delete expired records at different times, so a copy may
// lack those, unless a queue can hold them or a group has yet to read them. The result can be
// below the log start.
func (l *link) unexpiredStarts(ctx context.Context, name string) (map[partition]int64, error) {
	img := l.node.Image()
	if img == nil {
		return nil, errImageBehind
	}
	layers := img.Layers(l.node.ID, l.node.Static)
	all, err := l.source.settings(ctx, []string{name}, layers, img.Level())
	if err := cmp.Or(err, all[name].err); err != nil {
		return nil, err
	}
	own := valuesOf(all[name].kept)
	takeover, err := l.adopter.readTakeover(ctx, img, name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	settings, since := setting.TopicFrom(own, layers), int64(-2) // the timestamp of the log start
	if life, now := lifeMillis(&settings), time.Now().UnixMilli(); 0 <= life && life < now && !takeover.KeepsExpired {
		since = now - life
	}
	listed, err := l.source.admin().ListOffsetsAfterMilli(ctx, since, name)
	starts := unreadStarts{}
	for index, at := range listed[name] {
		starts[partition{name, index}] = at.Offset
	}
	if err := cmp.Or(err, listed.Error()); err != nil || since < 0 {
		return starts, err
	}
	return starts, starts.addGroups(ctx, l)
}

// lifeMillis returns the age at which a topic's records expire; -1 if some may never.
func lifeMillis(t *setting.Topic) int64 {
	switch d := config.FromTopic("", t, 1); {
	case d.Shared:
	case d.Stream.AllowMsgTTL: // a message can outlive the stream's limit
		return -1
	case d.Stream.MaxAge > 0:
		return d.Stream.MaxAge.Milliseconds()
	}
	if t.CleanupDelete {
		return t.RetentionMillis
	}
	return -1
}
