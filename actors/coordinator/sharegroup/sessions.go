package sharegroup

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

// LiveMembers returns the members whose sessions last. A nil group has none.
func (g *Group) LiveMembers(now time.Time) *message.ShareMembersFound {
	found := &message.ShareMembersFound{}
	if g == nil {
		return found
	}
	for _, m := range g.members {
		if left := m.deadline.Sub(now).Milliseconds(); left > 0 {
			found.Members = append(found.Members, message.LiveShareMember{Member: m.id, SessionMillis: left})
		}
	}
	return found
}
