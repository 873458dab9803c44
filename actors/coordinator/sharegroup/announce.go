package sharegroup

import (
	"slices"
	"time"

	"github.com/troupe-broker/troupe/actors/coordinator/brain"
	"github.com/troupe-broker/troupe/actors/coordinator/membership"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// The metadata names the topics of each group with a dead-letter topic or a hold on retention. So
// a replica knows from its start whether it has to ask before it deletes. A name too many only
// costs that question.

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
	if e.Image.KeepsRecords(g.name) {
		for _, t := range slices.Concat(g.stateTopics, g.awaited) {
			name, _, _ := protocol.SplitAlias(t.name) // the topic may return at any time
			topics = append(topics, name)
		}
		slices.Sort(topics)
	}
	g.announce(e, slices.Compact(topics))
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
