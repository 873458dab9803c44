package image

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/message"
)

func anyACL(t *rapid.T) message.ACL {
	return message.ACL{
		ResourceType: rapid.SampledFrom([]kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup}).Draw(t, "type"),
		Pattern:      rapid.SampledFrom([]kmsg.ACLResourcePatternType{kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed}).Draw(t, "pattern"),
		Name:         rapid.StringMatching(`[abc*]{1,4}`).Draw(t, "name"), Principal: rapid.SampledFrom([]string{"User:a", "User:b"}).Draw(t, "principal"),
		Host: "*", Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeAllow,
	}
}

// TestACLsForFindsAllRules checks the search for a resource's rules against a comparison with every
// rule.
func TestACLsForFindsAllRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		i := Empty()
		for range rapid.IntRange(0, 40).Draw(t, "rules") {
			i, _, _ = i.Apply(i.Index+1, &message.ACLRecord{ACL: anyACL(t)})
		}
		name := rapid.StringMatching(`[abc*\x00\x01]{1,5}`).Draw(t, "resource")
		var want, got []message.ACL
		for a := range i.ACLs() {
			if a.ResourceType == kmsg.ACLResourceTypeTopic && a.AppliesTo(name) {
				want = append(want, *a)
			}
		}
		for a := range i.ACLsFor(kmsg.ACLResourceTypeTopic, name) {
			if slices.Contains(got, *a) {
				t.Fatalf("%+v was found twice", *a)
			}
			got = append(got, *a)
		}
		if len(got) != len(want) || slices.ContainsFunc(want, func(a message.ACL) bool { return !slices.Contains(got, a) }) {
			t.Fatalf("the rules of %q are %+v, want %+v", name, got, want)
		}
	})
}

func TestAZeroByteHidesNoPrefix(t *testing.T) {
	rule := message.ACL{ResourceType: kmsg.ACLResourceTypeGroup, Pattern: kmsg.ACLResourcePatternTypePrefixed,
		Name: "pay.", Principal: "User:a", Host: "*", Permission: kmsg.ACLPermissionTypeDeny}
	i, _, _ := Empty().Apply(1, &message.ACLRecord{ACL: rule})
	for _, name := range []string{"pay.\x00", "pay.\x00A", "pay.\x00z", "pay.a\x00"} {
		if found := slices.Collect(i.ACLsFor(rule.ResourceType, name)); len(found) != 1 {
			t.Errorf("%q has %d rules", name, len(found))
		}
	}
}

// A connection with a certificate has no login that a block could end.
func TestABlockEndsCachedDecisions(t *testing.T) {
	before := Empty()
	after, _, err := before.Apply(1, &message.BlockRecord{Block: message.Block{Name: "ann"}})
	if err != nil || after.ACLVersion() == before.ACLVersion() {
		t.Errorf("the version of the rules is the same after a block: %v", err)
	}
}
