//go:build integration

package mirror

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestRecordsOfRecreatedAndGrownTopicsSurviveAFailback(t *testing.T) {
	east, west := newPair(t)
	east.fill("again", 3)
	east.fill("grown", 3)
	east.create("all", 1, `nats.stream={"config":{"sources":[{"name":"again"}]}}`)
	west.mirror(east)
	west.awaitCopy(east, "again", "grown")
	east.troupe("topic", "delete", "again")
	east.create("again", 1)
	east.write("again", 0, "lost", 7)
	west.awaitTopic("again", protocol.MirrorStopped, "troupe backup create DIR --topic again")
	west.awaitStatus("the lag of the new topic", func(s protocol.MirrorStatus) bool { return s.LagRecords == 7 })
	west.troupe("backup", "create", t.TempDir(), "--topic", "again")

	out := west.troupe("mirror", "failover", "m", "--yes")
	west.wantPrinted(out, "The topic all can repeat or miss messages", true)
	west.wantPrinted(out, "created again at the source", true)
	west.wantPrinted(out, "topic delete", false)
	if west.failover("--topic", "again").Loss.WholeTransactions {
		t.Error("the repeated failover promises whole transactions")
	}

	east.troupe("topic", "alter", "grown", "--partitions", "2")
	east.write("grown", 1, "lost", 4)
	east.refused("troupe topic alter grown --partitions 2",
		"mirror", "failback", "m", "--from", west.bootstrap, "--yes")
	west.troupe("topic", "alter", "grown", "--partitions", "2")
	east.wantAsideFiles(1, "again/0 0 7", "grown/1 0 4")
	east.awaitCopy(west, "again", "grown")

	east.refused("The topic all can repeat or miss messages", "mirror", "verify", "m")
}
