package share

import (
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
)

// offerRoutes pass the offers of other nodes on to the newest session of their member.
type offerRoutes struct {
	connections map[offerTarget]message.Address
}

type offerTarget struct{ group, member string }

func (r *offerRoutes) change(connection message.Address, m *message.RouteShareOffers) {
	if r.connections == nil {
		r.connections = map[offerTarget]message.Address{}
	}
	switch target := (offerTarget{m.Session.Group, m.Session.Member}); {
	case !m.Ended:
		r.connections[target] = connection
	case r.connections[target] == connection:
		delete(r.connections, target)
	}
}

func (r *offerRoutes) forward(c stage.Context, m *message.ShareOffer) {
	if connection, found := r.connections[offerTarget{m.Group, m.Member}]; found {
		c.Send(connection, m)
	}
}
