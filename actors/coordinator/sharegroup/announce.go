package sharegroup

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// The metadata names the topics of each group with a dead-letter topic or a hold on retention. So
// a replica knows from its start whether it has to ask before it deletes. If the safeguards only
// imply those, they count while the group is in use, and not for compacted topics.

// restMax is how long a group without members counts as in use.
const restMax = 7 * 24 * time.Hour

// announcePause is the time after which a request without effect is repeated.
const announcePause = 500 * time.Millisecond

// announcement is the last request to the controller.
type announcement struct {
	topics []string
	// checkAt is when the metadata should have them; zero if it has.
	checkAt time.Time
}

// Announce has the metadata corrected if it does not name the group's topics. It follows each
// event.
func (g *Group) Announce(e membership.Env) {
	var topics []string
	own := e.Image.Config(message.ResourceGroup, g.name)
	keepsAll, implied := setting.KeepsRecords(own), e.Layers.Implied(own)
	isImplied := (implied.Hold || implied.RemovalLetters) && g.isInUse(e.Now)
	for _, t := range slices.Concat(g.stateTopics, g.awaited) {
		name, _, _ := protocol.SplitAlias(t.name) // the topic may return at any time
		if keepsAll || (isImplied && isUncompacted(e, name, t.id)) {
			topics = append(topics, name)
		}
	}
	slices.Sort(topics)
	g.announce(e, slices.Compact(topics))
}

func (g *Group) isInUse(now time.Time) bool {
	return len(g.members) > 0 || now.Sub(g.changedAt) < restMax
}

// isUncompacted is false for a name that no topic has had, since a client can invent any number.
func isUncompacted(e membership.Env, name string, earlier message.TopicID) bool {
	if t := e.Image.Topic(name); t != nil {
		return !e.Image.TopicConfig(t, e.Layers).CleanupCompact
	}
	return !earlier.IsZero()
}

func (g *Group) announce(e membership.Env, topics []string) {
	a, recorded := &g.announced, e.Image.Config(message.ResourceQueue, g.name)
	if e.Now.Before(a.checkAt) && slices.Equal(a.topics, topics) {
		return
	}
	isMissing := func(name string) bool { return recorded[name] == "" }
	// A request that is under way would change what is recorded.
	agrees := len(recorded) == len(topics) && !slices.ContainsFunc(topics, isMissing) && !e.Now.Before(a.checkAt)
	if agrees {
		*a = announcement{}
		return
	}
	*a = announcement{topics: topics, checkAt: e.Now.Add(announcePause)}
	if leader := e.Image.Leader; leader != message.NoNode {
		ask := &message.SetQueueTopics{Group: g.name, Topics: topics}
		*e.Asks = append(*e.Asks, brain.Ask{To: message.ControllerAt(leader), Message: ask, Timeout: announcePause})
	}
}
