package mirror

import (
	"bytes"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/client/logscan"
)

// registryScanMax limits the offsets that are searched for a schema. A longer log counts as having
// one.
const registryScanMax = 100

// followsSchemas reports whether the registry's topic gets the source's records.
func (l *link) followsSchemas(img *image.Image) bool {
	return l.copyOf(img, message.SchemasTopic) != nil && l.selectsTopic(message.SchemasTopic)
}

// isRegistryEmpty reports whether no schema was registered here. The topic proves nothing, since a
// registry creates it when it starts, and also stores settings in it.
func (l *link) isRegistryEmpty(ctx context.Context, img *image.Image) (bool, error) {
	if img.Topic(message.SchemasTopic) == nil || l.followsSchemas(img) {
		return !l.followsSchemas(img), nil
	}
	at := partition{message.SchemasTopic, 0}
	ends, err := l.local.offsets(ctx, highWatermark, []partition{at})
	if err != nil || ends[at] == 0 || ends[at] > registryScanMax {
		return err == nil && ends[at] == 0, err
	}
	reader, err := kgo.NewClient(l.local.kafka.Opts()...)
	if err != nil {
		return false, err
	}
	defer reader.Close()
	ctx, cancel := context.WithTimeout(ctx, localLookTimeout)
	defer cancel()
	hasSchema := false
	q := logscan.Request{Topic: at.topic, Spans: []logscan.Span{{End: ends[at]}}, SkipDeleted: true}
	err = logscan.Read(ctx, reader, q, func(r *kgo.Record) error {
		if r.Value != nil && bytes.Contains(r.Key, []byte(`"keytype":"SCHEMA"`)) {
			hasSchema = true
		}
		return nil
	})
	return err == nil && !hasSchema, err
}

// rereadRegistry needs no source. After an error, the last result stays.
func (s *standby) rereadRegistry(ctx context.Context, img *image.Image) {
	if s.followsSchemas(img) {
		return
	}
	layers := img.Layers(s.node.ID, s.node.Static)
	for t := range img.TopicsOfMirror(s.name) {
		if validates(img, t, layers) {
			if isEmpty, err := s.isRegistryEmpty(ctx, img); err == nil {
				s.update(func(f *standbyFindings) { f.hasEmptyRegistry = isEmpty })
			}
			return
		}
	}
}

func validates(img *image.Image, t *image.Topic, layers setting.Layers) bool {
	own := img.Config(message.ResourceTopic, t.Name)
	return len(own) > 0 && setting.TopicFrom(own, layers).Schemas.IsOn()
}
