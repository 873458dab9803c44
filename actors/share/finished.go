package share

import (
	"fmt"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/actors/stage"
)

// A queue's settings outlast its deletion, so a worker that returns would start at the earliest
// offset. If jobs were finished, the deletion has left a mark, and only a reset begins a new state.

// wouldRepeatJobs reports whether a group without state would begin among jobs that it has run.
func (g *group) wouldRepeatJobs(p *partition) bool {
	s := &g.settings
	if g.state != nil || s.FinishedTopic == "" || s.StartAge == setting.StartLatest {
		return false
	}
	return s.IsQueue() && p.layers.Bool(setting.Safeguards) && s.FinishedTopic == p.image.PublicID(p.id.Topic).String()
}

// refuseDeleted refuses the fetches of such a group, unless the partition turns out to have its
// state or to be young.
func (s *Share) refuseDeleted(c stage.Context, g *group) {
	if !g.fetched || !s.store.loaded || !s.findStart(c, g.name, time.Time{}) || g.state != nil {
		return
	}
	text := fmt.Sprintf("The queue %s was deleted, and its finished jobs would run again. Choose a start with "+
		"'troupe queue reset %[1]s --topic %s --to end', or with '--to start'.", g.name, s.topicName())
	g.registration = registration{refusal: message.Problem{Code: message.InvalidGroupID, Message: text}}
	g.fetched = false
	g.firstEnd = -1
}
