package author

import (
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

func TestAScheduleNeedsTheRightsOfItsAuthor(t *testing.T) {
	const user, read, write = "User:Jörg? a,b", kmsg.ACLOperationRead, kmsg.ACLOperationWrite
	policy := access.NewPolicy(setting.Layers{Static: setting.NewValues(map[string]string{
		"authorizer.class.name": "acl", "allow.everyone.if.no.acl.found": "true"})})
	password := message.SCRAMCredential{User: user[len("User:"):], Mechanism: message.SCRAMSHA256}
	before, _, err := image.Empty().Apply(1, &message.SCRAMRecord{SCRAMCredential: password})
	if err != nil {
		t.Fatal(err)
	}
	who := access.Client{Principal: user, Address: netip.MustParseAddr("2001:db8::7"),
		Groups: access.NewGroups([]string{"a&b"})}
	s := Schedule{Author: Encode(before, who), Topic: "S", Target: "orders.to", Source: "orders.from"}
	deny := func(principal, host string, op kmsg.ACLOperation, prefix string) message.MetadataRecord {
		return &message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Name: prefix, Host: host,
			Pattern: kmsg.ACLResourcePatternTypePrefixed, Principal: principal, Operation: op,
			Permission: kmsg.ACLPermissionTypeDeny}}
	}
	for want, changes := range map[bool][]message.MetadataRecord{
		true: {deny(user, "*", write, "orders"), deny(user, "*", read, "orders.to"),
			deny("User:b", "*", write, "orders."), deny(user, "192.0.2.7", write, "orders."),
			deny("Group:c", "*", write, "orders.")},
		false: {deny(user, "*", write, "S"), deny(user, "*", write, "orders.t"), deny(user, "*", read, "orders.from"),
			deny(user, "2001:db8::7", write, "orders."), deny("Group:a&b", "*", write, "orders."),
			&message.SCRAMRecord{SCRAMCredential: password, Gone: true},
			&message.BlockRecord{Block: message.Block{Name: user}}},
	} {
		for _, change := range changes {
			img, _, err := before.Apply(2, change)
			if err != nil || (Checker{policy}).MayRun(img, s) != want {
				t.Errorf("after %+v, want %t: %v", change, want, err)
			}
		}
	}
}

func TestThePrincipalAloneNamesAnAuthorUnlessMoreMatters(t *testing.T) {
	who := access.Client{Principal: "User:anna", Address: netip.MustParseAddr("192.0.2.7")}
	allow := func(principal, host string) message.MetadataRecord {
		return &message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Name: "s", Host: host,
			Pattern: kmsg.ACLResourcePatternTypeLiteral, Principal: principal, Operation: kmsg.ACLOperationWrite,
			Permission: kmsg.ACLPermissionTypeAllow}}
	}
	deletion := &message.ConfigRecord{Resource: message.Resource{Kind: message.ResourceUser, Name: "anna"},
		Key: message.UserDeleted, Value: new("true")}
	checker := Checker{access.NewPolicy(setting.Layers{Static: setting.NewValues(map[string]string{
		"authorizer.class.name": "acl"})})}
	for isEnough, all := range map[bool][][]message.MetadataRecord{
		true:  {{allow("User:anna", "*"), allow("User:ben", "192.0.2.7")}},
		false: {{allow("User:anna", "192.0.2.7")}, {allow("User:*", "192.0.2.7")}, {allow("User:*", "*"), deletion}},
	} {
		for i, records := range all {
			img, _, err := image.Empty().Apply(1, records...)
			if err != nil {
				t.Fatal(err)
			}
			runs := func(value string) bool {
				return checker.MayRun(img, Schedule{Author: value, Topic: "s", Target: "s.a"})
			}
			if got := Required(nil, img, who); (got == who.Principal) != isEnough || !runs(got) ||
				runs(who.Principal) != isEnough {
				t.Errorf("case %d of %t requires %s", i, isEnough, got)
			}
		}
	}
}
