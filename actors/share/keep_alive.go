package share

import (
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// keepAlivePause is the least time between two requests for a group's members.
const keepAlivePause = 500 * time.Millisecond

// keepAlive asks a group's coordinator for its members when locks have reached their duration or
// lost their connection. Other jobs cause no request.
type keepAlive struct {
	asking bool
	askAt  time.Time
}

func (k *keepAlive) advance(c stage.Context, g *group, p *partition) {
	if g.state == nil || !g.state.WantsMembers() || k.asking || c.Now().Before(k.askAt) {
		return
	}
	k.askAt = c.Now().Add(keepAlivePause)
	at, ok := p.coordinator(message.OffsetsTopic, g.name)
	if !ok {
		return
	}
	k.asking = true
	askedAt := c.Now().UnixMilli()
	p.ask(c, at, &message.FindShareMembers{Group: g.name}, askTimeout, func(c stage.Context, answer any) {
		k.asking = false
		if m, ok := answer.(*message.ShareMembersFound); ok && g.state != nil {
			g.state.KeepAlive(c.Now().UnixMilli(), m.Members)
			interval := p.layers.ShareMembership(p.image.Config(message.ResourceGroup, g.name)).Heartbeat
			g.state.EndAbandoned(c.Now().UnixMilli(), askedAt, m.Members, interval)
		}
	})
}
