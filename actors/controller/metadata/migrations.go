package metadata

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// riseRecords returns the records that migrate the metadata to a higher feature level, and record
// that level. They must be committed in one entry, since each migration reads the level before.
func riseRecords(img *image.Image, to message.Level) []message.MetadataRecord {
	records := slices.Concat(featureRecords(img, to), editionRecords(img), loneNodeRecords(img, to))
	return append(records, &message.FeatureRecord{Name: message.LevelFeature, Level: int16(to)})
}

// groupProtocolsLevel is the level from which metadata has the features of share groups and streams
// groups. At that level and above, an operator may have switched them off.
const groupProtocolsLevel = 4

// featureRecords gives a cluster the features of a new one.
func featureRecords(img *image.Image, to message.Level) (records []message.MetadataRecord) {
	for _, name := range []string{message.ShareVersionFeature, message.StreamsVersionFeature} {
		if img.RecordedLevel() < groupProtocolsLevel && img.Feature(name) == 0 {
			records = append(records, &message.FeatureRecord{Name: name, Level: 1})
		}
	}
	return append(records, defaultsRecord(to))
}

// defaultsRecord returns the record with which every node that may run at a level has the safe
// defaults.
func defaultsRecord(at message.Level) message.MetadataRecord {
	if at >= message.Level8 {
		return &message.FeatureRecord{Name: message.ReplicatedFeature, Gone: true}
	}
	return &message.FeatureRecord{Name: message.ReplicatedFeature, Level: message.ReplicatedFeatureLevel}
}

// lacksSafeDefaults reports whether a node of the previous release would have other defaults than
// this one. As the next leader, it would purge the deleted topics that this one has kept.
func lacksSafeDefaults(img *image.Image) bool {
	return img.RecordedLevel() == message.FloorLevel &&
		img.Feature(message.ReplicatedFeature) < message.ReplicatedFeatureLevel
}

// editionRecords replaces the editions of queues by ordinary settings.
func editionRecords(img *image.Image) (records []message.MetadataRecord) {
	for group, own := range img.Configured(message.ResourceGroup) {
		of := message.Resource{Kind: message.ResourceGroup, Name: group}
		records = append(records, configChanges(of, img.StoredGroupConfig(group), own)...)
	}
	return records
}
