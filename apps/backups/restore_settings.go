package backups

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// closedScopes has the resources for which a cluster refuses unknown settings.
var closedScopes = map[message.ResourceKind]setting.Scope{
	message.ResourceTopic:         setting.OfTopic,
	message.ResourceGroup:         setting.OfGroup,
	message.ResourceClientMetrics: setting.OfMetrics,
}

// leavesOut reports whether the cluster does not know a saved setting, and then warns of the loss.
// A name that this program lacks is from a later release, so only a later cluster gets it.
func (r *restoration) leavesOut(kind message.ResourceKind, owner, name string) bool {
	needs := message.RecordLevel(&message.ConfigRecord{Resource: message.Resource{Kind: kind}, Key: name, Value: &name})
	if needs > r.cluster.Level {
		r.warnf("%s loses its %s, which needs feature level %d", owner, name, needs)
		return true
	}
	scope, isClosed := closedScopes[kind]
	_, isListed := setting.Lookup(scope, name)
	if !isClosed || isListed || r.cluster.Level > message.NewestLevel {
		return false
	}
	r.warnf("%s loses its %s, which this cluster does not know", owner, name)
	return true
}
