package backups

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/internal/client/origin"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// nameOrigins sets origin.topics for a topic that gets another name, so that the console's masks
// follow its records.
func (r *restoration) nameOrigins(name string, saved *backup.Topic, settings map[string]string) {
	if name != saved.Name {
		all := slices.Concat(origin.InSettings(saved.Configs), origin.InSettings(settings), []string{saved.Name})
		slices.Sort(all)
		settings[protocol.OriginTopics] = strings.Join(slices.Compact(all), ",")
	}
}
