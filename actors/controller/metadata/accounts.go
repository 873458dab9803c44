package metadata

import (
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// Limits of the notes about the accounts of other clusters.
const (
	accountNotesMax     = 2 * (credentialsMax + quotasMax)
	accountNoteBytesMax = 10 * securityNameMax
)

// accountRecords leaves out the notes that exceed a limit. A mirror copies no account before it
// finds its note in the metadata.
func accountRecords(img *image.Image, m *message.NoteAccounts) (records []message.MetadataRecord) {
	mirror := img.Mirror(m.Mirror)
	isKey := m.Key == message.AccountCopied || m.Key == message.AccountSeen
	if mirror == nil || !isKey {
		return nil
	}
	room := accountNotesMax
	for range img.Configured(message.ResourceAccount) {
		room--
	}
	for _, a := range m.Accounts {
		of := message.Resource{Kind: message.ResourceAccount, Name: mirror.SourceCluster + " " + a.Name}
		isNew := len(img.Config(of.Kind, of.Name)) == 0
		switch {
		case isNew && (room <= 0 || a.Value == nil):
			continue
		case a.Value != nil && len(of.Name)+len(*a.Value) > accountNoteBytesMax:
			continue
		case isNew:
			room--
		}
		records = append(records, &message.ConfigRecord{Resource: of, Key: m.Key, Value: a.Value})
	}
	return records
}
