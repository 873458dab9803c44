//go:build integration

package mirror

import (
	"strings"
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

	if out := west.troupe("mirror", "failback", "m", "--from", east.bootstrap, "--dry-run"); !strings.Contains(out, "with other records") {
		t.Errorf("a failback would take an unrelated topic:\n%s", out)
	}
	west.mirror(east)
	west.awaitTopic("taken", protocol.MirrorStopped, "with other records")
	west.awaitTopic("wider", protocol.MirrorStopped, "with more partitions")
	west.awaitCopy(east, "empty")
	west.wantReadOnly("empty")
	west.refused("taken is not copied", "mirror", "promote", "m", "--yes")
	west.refused("taken has no copy", "mirror", "verify", "m")
	west.awaitRecords("taken", own)
	west.write("taken", 0, "own", 1)

	if out := west.troupe("mirror", "create", "second", "--from", east.bootstrap, "--topics", "empty"); !strings.Contains(out, "the mirror m copies") {
		t.Errorf("a second mirror takes the topic of the first:\n%s", out)
	}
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
