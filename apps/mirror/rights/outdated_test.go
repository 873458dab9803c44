package rights

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestAnACLThatALaterRoundHasRemovedIsNotMissing(t *testing.T) {
	grant := []message.ACL{{ResourceType: topic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "orders",
		Principal: "User:guest", Host: "*", Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeAllow}}
	for name, c := range map[string]struct {
		ACLs
		missing int
	}{
		"removed on both sides": {ACLs{IsCopied: true}, 0},
		"removed only here":     {ACLs{IsCopied: true, Stored: grant}, 1},
		"added during a pause":  {ACLs{}, 1},
	} {
		c.Source = grant
		c.LeavesOut = func(message.ACL) bool { return false }
		if d := c.Compare(Resources{topic: {"orders"}}); len(d.Missing) != c.missing {
			t.Errorf("%s: %v are missing", name, d.Missing)
		}
	}
}
