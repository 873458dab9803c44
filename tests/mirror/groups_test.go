//go:build integration

package mirror

import (
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestM2OffsetsIncludeZeroAndStayWithinTheCopy(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 10)
	east.create("empty", 1)
	east.commit("zero", "orders", 0)
	east.commit("zero", "empty", 0)
	east.commit("beyond", "orders", 1000)
	west.mirror(east)
	west.awaitOffset("zero", "orders", 0)
	west.awaitOffset("zero", "empty", 0)
	west.awaitOffset("beyond", "orders", 10)

	east.commit("zero", "orders", 7)
	west.awaitOffset("zero", "orders", 7)
	east.commit("zero", "orders", 0)
	west.awaitOffset("zero", "orders", 0)

	stop := east.keepWriting("orders", 1)
	west.eventually(func() error {
		offset := west.offset("beyond", "orders", 0)
		_, ends, err := west.bounds("orders")
		west.must(err)
		west.must(unless(offset <= ends[0], "the group is at %d, and the copy ends at %d", offset, ends[0]))
		return unless(offset > 100, "the group is only at %d", offset)
	})
	stop()
}

func TestM4MovedGroupIsNeverRewound(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 20)
	groups := []string{"started", "promoted", "advanced"}
	for _, group := range groups {
		east.commit(group, "orders", 5)
	}
	west.mirror(east)
	west.awaitGroupsCopied(east, "orders")

	member, read := west.join("started", "orders", 7)
	if read[0].Offset != 5 {
		t.Fatalf("the group begins at %d here, want 5", read[0].Offset)
	}
	west.awaitGroup("started", protocol.MirrorPromoted)
	member.Close()
	west.promote("--group", "promoted")
	west.commit("promoted", "orders", 12)
	west.commit("advanced", "orders", 12)

	for _, offset := range []int64{3, 8} {
		west.restart()
		west.awaitGroupsCopied(east, "orders")
		for _, group := range groups {
			east.commit(group, "orders", offset)
		}
		west.awaitGroupsCopied(east, "orders")
		for _, group := range groups {
			west.wantOffset(group, "orders", 12)
		}
	}

	east.commit("started", "orders", 18)
	west.awaitGroupsCopied(east, "orders")
	west.wantOffset("started", "orders", 12)
	west.troupe("mirror", "resume", "m", "--group", "started")
	west.awaitOffset("started", "orders", 18)
}
