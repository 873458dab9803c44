package image

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/message"
)

// AccountNotes returns one key of message.ResourceAccount for the accounts of another cluster.
func (i *Image) AccountNotes(cluster, key string) map[string]string {
	notes := map[string]string{}
	for name, values := range i.Configured(message.ResourceAccount) {
		if account, found := strings.CutPrefix(name, cluster+" "); found && values[key] != "" {
			notes[account] = values[key]
		}
	}
	return notes
}
