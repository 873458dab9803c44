package mesh

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/stage"
	"github.com/troupe-broker/troupe/tests/wait"
)

func TestAnOldNodeGetsNoAddressThatItCannotRead(t *testing.T) {
	o, log := listening("pair", 1)
	o.PeerLacks = func(_ message.NodeID, level message.Level) bool { return level > message.Level1 }
	a := open(t, o)
	b := open(t, options("pair", 2, a.Addr()))
	linked(t, a, b)
	from, to := message.StreamsAt(1), message.StreamAt(2, message.PartitionID{})
	a.Send(stage.Envelope{From: from, To: to, Kind: stage.EnvelopeMessage, Request: 7, Message: &message.StreamRequest{}})
	a.Send(repairFetch(a, b, 1))
	wait.Until(t, patience, "the other message arrives", func() bool { return len(b.received()) > 0 })
	if got := b.received()[0]; got.To == to {
		t.Errorf("the old node has received %+v", got)
	}
	want := stage.Envelope{From: to, To: from, Kind: stage.EnvelopeDown, Request: 7}
	if got := a.received(); len(got) != 1 || got[0] != want || !strings.Contains(log.String(), `upgrade that node" peer=2`) {
		t.Errorf("the sender has received %+v, and the log has %s", got, log)
	}
}
