package node

import (
	"slices"
	"testing"
)

func TestStoredAddressesAreTriedExceptByACopyElsewhere(t *testing.T) {
	stored := peerAddresses{1: "one:1", 2: "two:1", 3: "three:1"}
	if got := stored.appendTo([]string{"one:1"}, "two:1"); !slices.Equal(got, []string{"one:1", "three:1"}) {
		t.Errorf("node 2 tries %q", got)
	}
	if stored.isOfOtherSite("two:1", nil) || stored.isOfOtherSite("moved:1", []string{"one:1"}) {
		t.Error("a node that has restarted or moved forgets the others")
	}
	if !stored.isOfOtherSite("copy-two:1", []string{"copy-one:1"}) {
		t.Error("a copy of the cluster contacts the original")
	}
}
