package mesh

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/transport/mesh/link"
)

func TestALinkShowsWhetherThePeerHasThisRelease(t *testing.T) {
	o, _ := listening("pair", 1)
	a := open(t, o)
	if !a.Link(2).MayBeOlder {
		t.Error("a node counts as new before its hello")
	}
	b := open(t, options("pair", 2, a.Addr()))
	linked(t, a, b)
	if a.Link(2).MayBeOlder || b.Link(1).MayBeOlder {
		t.Error("a node of this release counts as older")
	}
}

func TestAnOldNodeGetsNoAddressThatItCannotRead(t *testing.T) {
	o, log := listening("pair", 1)
	a := open(t, o)
	hello := link.Frame{Kind: link.Hello, Node: 2, From: link.SessionID{Incarnation: message.TopicID{2}, Session: 1}}
	a.peer(2).receiveControl(&hello, time.Now())
	from, to := message.StreamsAt(1), message.Address{Node: 2, Kind: message.KindShare + 1}
	a.Send(stage.Envelope{From: from, To: to, Kind: stage.EnvelopeMessage, Request: 7, Message: &message.StreamRequest{}})
	want := stage.Envelope{From: to, To: from, Kind: stage.EnvelopeDown, Request: 7}
	if got := a.received(); len(got) != 1 || got[0] != want || !strings.Contains(log.String(), `upgrade that node" peer=2`) {
		t.Errorf("the sender has received %+v, and the log has %s", got, log)
	}
}
