package metadata

import (
	"encoding/json"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// rememberMirror returns the records that keep what a failback needs of a mirror that is deleted.
// At most mirrorsMax are kept.
func rememberMirror(img *image.Image, m *image.Mirror) (records []message.MetadataRecord) {
	if m == nil || !m.HasCuts {
		return nil
	}
	options, _ := json.Marshal(protocol.MirrorOptions(m.Definition)) // they were decoded from JSON
	former := message.FormerMirror{Name: m.Name, SourceCluster: m.SourceCluster, Options: string(options),
		State: m.State, ACLs: m.ACLs}
	for t := range img.TopicsOfMirror(m.Name) {
		if t.Mirror.Promoted {
			former.Topics = append(former.Topics, message.FormerCopy{ID: t.ID, SourceID: t.Mirror.SourceID})
		}
	}
	if len(former.Topics) == 0 {
		return nil
	}
	if all := img.FormerMirrors(); len(all) >= mirrorsMax {
		oldest := message.FormerMirror{Name: all[0].Name, SourceCluster: all[0].SourceCluster}
		records = append(records, &message.FormerMirrorRecord{FormerMirror: oldest, Gone: true})
	}
	return append(records, &message.FormerMirrorRecord{FormerMirror: former})
}
