//go:build integration

package mirror

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
)

func TestMirrorSurvivesKillsOfItsNodes(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newRegion(t, 1), newRegion(t, 3)
	east.create("orders", 6)
	east.fill("marks", 2)
	west.mirror(east, "--topics", "marks", "--replicas", "1")
	west.awaitInSync("marks", 1)
	west.troupe("mirror", "delete", "m", "--with-topics", "--yes")
	west.mirror(east)
	stop := east.keepWriting("orders", 6)
	for _, after := range []int32{1, 2, 0} { // the followers of the quorum, and then its leader
		west.awaitGroupsCopied(east, "marks")
		west.awaitInSync("orders", 3)
		west.Node((west.quorumLeader()-1+after)%3 + 1).Kill()
		west.awaitGroupsCopied(east, "marks")
		west.StartAll()
	}
	stop()
	west.awaitInSync("orders", 3)
	west.awaitCopy(east, "orders")
	west.troupe("mirror", "verify", "m")
	west.Node(west.quorumLeader()).Kill()
	west.promote()
	west.awaitCopy(east, "orders")
	west.write("orders", 5, "here", 1)
}

func TestOutageOfTheSourceIsWaitedOut(t *testing.T) {
	long.Skip(t)
	east, west := newPair(t)
	east.fill("orders", 10)
	west.mirror(east)
	west.awaitCopy(east, "orders")
	before := east.read("orders")
	east.kill()
	west.restart()
	west.awaitStatus("the outage", func(s protocol.MirrorStatus) bool {
		return s.State == protocol.MirrorCopying && s.SourceError != "" && s.LagSeconds > 2 && topicOf(s, "orders").State == protocol.MirrorCopying
	})
	west.awaitRecords("orders", before)
	west.refused("troupe mirror failover m", "mirror", "promote", "m", "--yes")

	east.StartAll()
	east.write("orders", 0, "more", 10)
	west.awaitCopy(east, "orders")
	west.awaitStatus("the return", func(s protocol.MirrorStatus) bool {
		return s.SourceError == "" && s.LagSeconds == 0 && len(s.Problems) == 0
	})
}
