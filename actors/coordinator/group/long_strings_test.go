package group

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestMemberIDOfTheLongestClientIDCanBeStored(t *testing.T) {
	id := newHarness(t).groups.newMemberID(strings.Repeat("c", protocol.StringBytesMax))
	o := Group{name: "g", members: []*member{{id: id}}}
	var stored kmsg.GroupMetadataValue
	if err := stored.ReadFrom(o.metadataRecord().Value); err != nil || stored.Members[0].MemberID != id {
		t.Fatalf("a member ID of %d bytes is not stored: %v", len(id), err)
	}
}
