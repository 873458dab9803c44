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
		true: {deny(user, "*", write, "orders"), deny(user, "*", read, "orders.to"), deny("User:b", "*", write, "orders."),
			deny(user, "192.0.2.7", write, "orders."), deny("Group:c", "*", write, "orders.")},
		false: {deny(user, "*", write, "S"), deny(user, "*", write, "orders.t"), deny(user, "*", read, "orders.from"),
			deny(user, "2001:db8::7", write, "orders."), deny("Group:a&b", "*", write, "orders."),
			&message.SCRAMRecord{SCRAMCredential: password, Gone: true}},
	} {
		for _, change := range changes {
			img, _, err := before.Apply(2, change)
			if err != nil || s.MayRun(policy, img) != want {
				t.Errorf("after %+v, want %t: %v", change, want, err)
			}
		}
	}
}
