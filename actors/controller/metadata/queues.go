package metadata

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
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

// editionRecords returns the records with which queues keep their editions at a higher level.
// Level5 cannot store any, so it gives all queues the defaults of its release.
func editionRecords(img *image.Image, level message.Level) (records []message.MetadataRecord) {
	if level < message.SettingLevel(setting.Edition) {
		return nil
	}
	for group, own := range img.Configured(message.ResourceGroup) {
		edition := setting.KeepEdition(own, int(img.RecordedLevel()), int(level))[setting.Edition]
		if edition != own[setting.Edition] {
			of := message.Resource{Kind: message.ResourceGroup, Name: group}
			records = append(records, &message.ConfigRecord{Resource: of, Key: setting.Edition, Value: &edition})
		}
	}
	return records
}
