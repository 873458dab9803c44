package metadata

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// queueRecords returns the records that replace the topics of a share group.
func queueRecords(img *image.Image, m *message.SetQueueTopics) (records []message.MetadataRecord) {
	of := message.Resource{Kind: message.ResourceQueue, Name: m.Group}
	had, stays := img.Config(of.Kind, of.Name), make(map[string]bool, len(m.Topics))
	for _, name := range m.Topics {
		if had[name] == "" {
			records = append(records, &message.ConfigRecord{Resource: of, Key: name, Value: new("true")})
		}
		stays[name] = true
	}
	for name := range had.All() {
		if !stays[name] {
			records = append(records, &message.ConfigRecord{Resource: of, Key: name})
		}
	}
	return records
}
