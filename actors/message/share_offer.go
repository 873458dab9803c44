package message

// ShareOffer reports to a member's session at another node whether the sender has records for that
// member. It is sent to SharesAt, which passes it on. It has no answer. A lost
// one only costs the member a wait.
type ShareOffer struct {
	Group, Member string
	From          NodeID
	// HasRecords is false if the sender withdraws its offer, or has none.
	HasRecords bool
	// WantsReply asks the session for a ShareOffer of its own.
	WantsReply bool
}

// RouteShareOffers has the node's SharesAt pass the offers for a session's member on to the sender.
// It has no answer.
type RouteShareOffers struct {
	Session ShareSession
	// Ended removes the route instead.
	Ended bool
}

func (m *ShareOffer) fields(c *codec) {
	c.string(&m.Group)
	c.string(&m.Member)
	number(c, &m.From)
	c.bool(&m.HasRecords)
	c.bool(&m.WantsReply)
}
