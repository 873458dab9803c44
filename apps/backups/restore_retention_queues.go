package backups

import (
	"strings"

	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
)

// queueSettings returns the saved settings of the queues for which a topic's retention waits.
func (r *restoration) queueSettings(t *target) []backup.Config {
	if !r.keepsGroups(t) || !r.wants(Settings) {
		return nil
	}
	one := backup.Metadata{Topics: []backup.Topic{*t.saved}}
	return settingsOfGroups(r.catalog.Configs, one.ShareGroups())
}

// unfinishedJobs returns the clauses on what a limit does to the jobs of queues. Only retention.ms
// can be held.
func unfinishedJobs(queues []backup.Config, canBeHeld bool) (clauses string) {
	var holding, lettering []string
	for _, q := range queues {
		switch {
		case canBeHeld && strings.EqualFold(q.Values[protocol.QueueHoldsRetention], "true"):
			holding = append(holding, q.Name)
		case q.Values[setting.DeadLetterTopic] != "":
			lettering = append(lettering, q.Name)
		}
	}
	if len(holding) > 0 {
		clauses += " once they are finished by " + text.List(holding)
	}
	if len(lettering) > 0 {
		clauses += "; unfinished jobs of " + text.List(lettering) + " become dead letters"
	}
	return clauses
}
