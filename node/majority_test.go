package node

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestAStartWithoutAControllerNamesEveryMissingVoter(t *testing.T) {
	voters := []message.QuorumMember{{Node: 1}, {Node: 2}, {Node: 3}}
	for _, c := range []struct {
		reached    []message.NodeID
		isStarting bool
		want       string
	}{
		{[]message.NodeID{2}, false, "2 of 3 voters are missing: node 1, node 3"},
		{[]message.NodeID{1, 2}, false, ""},
		{[]message.NodeID{1, 2}, true, "without node 3"},
		{[]message.NodeID{1, 2, 3}, true, ""},
	} {
		got := describeMissing(voters, c.reached, c.isStarting)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
