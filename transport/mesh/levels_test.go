package mesh

import (
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

func TestALinkShowsWhetherThePeerHasThisRelease(t *testing.T) {
	o, _ := listening("pair", 1)
	a := open(t, o)
	if !a.Link(2).MayBeOlder {
		t.Error("a node counts as new before its hello")
	}
	hello := link.Frame{Kind: link.Hello, Node: 3, From: link.SessionID{Incarnation: message.TopicID{3}, Session: 1}}
	if a.peer(3).receiveControl(&hello, time.Now()); !a.Link(3).MayBeOlder {
		t.Error("a node whose hello has no level counts as new")
	}
	b := open(t, options("pair", 2, a.Addr()))
	linked(t, a, b)
	if a.Link(2).MayBeOlder || b.Link(1).MayBeOlder {
		t.Error("a node of this release counts as older")
	}
}
