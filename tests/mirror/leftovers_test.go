//go:build integration

package mirror

import (
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/tests/long"
)

func TestFailbackBringsNothingBackThatWasRemovedMeanwhile(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	east, west := newSecureRegion(t), newSecureRegion(t)
	east.fill("orders", 10, "retention.ms=3600000")
	east.fill("obsolete", 1)
	east.troupe("acl", "allow", "anna", "read,write", "topic", "orders")
	west.mirror(east)
	west.awaitCopy(east, "orders", "obsolete")
	west.awaitRights("orders:READ", "orders:WRITE")
	west.failover()
	west.troupe("acl", "remove", "anna", "write", "topic", "orders")
	west.troupe("topic", "alter", "orders", "--unset", "retention.ms")
	west.troupe("topic", "delete", "obsolete")
	west.troupe("mirror", "delete", "m")

	if only := east.failback(west).OnlyHere; len(only) != 2 || !strings.Contains(only[0], "obsolete") || !strings.Contains(only[1], "anna") {
		t.Errorf("the plan has %q, want the deleted topic and the revoked ACL", only)
	}
	east.awaitRights("orders:READ")
	east.eventually(func() error {
		here, source := east.setting("orders", "retention.ms"), west.setting("orders", "retention.ms")
		return unless(here == source, "retention.ms is %s, and %s at the source", here, source)
	})
	// An ACL that both clusters had before the mirror follows too.
	west.troupe("acl", "remove", "anna", "read", "topic", "orders")
	east.awaitRights()
}

func TestAGroupThatIsAheadHereIsReported(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 100)
	east.commit("trial", "orders", 20)
	west.mirror(east)
	west.awaitOffset("trial", "orders", 20)
	west.commit("trial", "orders", 90)
	east.commit("trial", "orders", 30)
	west.awaitStatus("the group's problem", func(s protocol.MirrorStatus) bool {
		return len(s.Groups) == 1 && strings.Contains(s.Groups[0].Problem, "higher offset")
	})
	if notes := west.promote().Notes; !slices.ContainsFunc(notes, func(n string) bool { return strings.Contains(n, "group trial are higher here") }) {
		t.Errorf("the promotion has the notes %q", notes)
	}
	west.wantOffset("trial", "orders", 90)

	east.fill("forgotten", 1)
	west.awaitStatus("the late topic", func(s protocol.MirrorStatus) bool {
		return strings.Contains(strings.Join(s.Problems, " "), "forgotten")
	})
}

func TestVerifyFailsForWhatWillNeverBeEqual(t *testing.T) {
	east, west := newPair(t)
	east.fill("orders", 10)
	east.fill("__team", 1)
	if plan := west.mirror(east); !strings.Contains(strings.Join(plan.LeftBehind, " "), "__team") {
		t.Errorf("the plan does not name the topic that it leaves out: %+v", plan)
	}
	west.awaitCopy(east, "orders")
	west.troupe("topic", "alter", "orders", "--config", "retention.ms=1000")
	if out, err := west.try("mirror", "verify", "m"); err == nil || !strings.Contains(out, "retention.ms=1000 here") {
		t.Errorf("verify prints %s, and ends with %v", out, err)
	}
	east.troupe("topic", "delete", "orders")
	east.fill("orders", 10)
	west.awaitTopic("orders", protocol.MirrorStopped, "created again")
	if out, err := west.try("mirror", "verify", "m"); err == nil || !strings.Contains(out, "orders is stopped") {
		t.Errorf("verify prints %s, and ends with %v", out, err)
	}
}
