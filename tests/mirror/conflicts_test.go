//go:build integration

package mirror

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestExistingTopicIsNeverOverwritten(t *testing.T) {
	east, west := newPair(t)
	for _, topic := range []string{"taken", "wider", "empty"} {
		east.fill(topic, 10)
	}
	west.create("taken", 1)
	west.write("taken", 0, "own", 4)
	west.create("wider", 2)
	west.create("empty", 1)
	own := west.read("taken")

	west.refused("with other records", "mirror", "failback", "m", "--from", east.bootstrap, "--dry-run")
	west.refused("with other records", "mirror", "create", "m", "--from", east.bootstrap)
	west.awaitTopic("taken", protocol.MirrorStopped, "with other records")
	west.awaitTopic("wider", protocol.MirrorStopped, "with more partitions")
	west.awaitCopy(east, "empty")
	west.wantReadOnly("empty")
	west.refused("taken is not copied", "mirror", "promote", "m", "--yes")
	west.refused("taken has no copy", "mirror", "verify", "m")
	west.awaitRecords("taken", own)
	west.write("taken", 0, "own", 1)

	west.refused("the mirror m copies", "mirror", "create", "second", "--from", east.bootstrap, "--topics", "empty")
	west.troupe("topic", "delete", "taken")
	west.awaitCopy(east, "taken")
}

func TestMirrorsInACircleLeaveEachTopicWritableOnce(t *testing.T) {
	east, west := newPair(t)
	east.fill("of-east", 10)
	east.refused("itself", "mirror", "create", "m", "--from", east.bootstrap)
	west.mirror(east)
	west.awaitCopy(east, "of-east")
	west.fill("of-west", 10)
	east.mirror(west)
	east.awaitTopic("of-east", protocol.MirrorStopped, "copy of this one")
	west.awaitTopic("of-west", protocol.MirrorStopped, "copy of this one")
	east.write("of-east", 0, "more", 5)
	west.write("of-west", 0, "more", 5)
	for _, r := range []*region{east, west} {
		r.awaitBounds("of-east", 0, 15)
		r.awaitBounds("of-west", 0, 15)
	}
	east.wantReadOnly("of-west")
	west.wantReadOnly("of-east")
}
