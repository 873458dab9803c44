package rights

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

func TestAnAdministratorMayBeInADeniedGroup(t *testing.T) {
	for _, c := range []struct {
		denied, administrator string
		// without and with are the results by whether logins have groups.
		without, with bool
	}{
		{"User:ann", "User:bob", false, false},
		{"Group:guests", "User:bob", false, true},
		{"User:ann", "Group:admins", false, true},
		{"Group:guests", "Group:admins", false, true},
		{"User:*", "Group:admins", true, true},
	} {
		img, _, err := image.Empty().Apply(1,
			&message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Name: "pay",
				Pattern: kmsg.ACLResourcePatternTypeLiteral, Principal: c.denied, Host: "*",
				Operation: kmsg.ACLOperationWrite, Permission: kmsg.ACLPermissionTypeDeny}},
			&message.ACLRecord{ACL: message.ACL{ResourceType: kmsg.ACLResourceTypeCluster, Host: "*",
				Name: message.ClusterResource, Pattern: kmsg.ACLResourcePatternTypeLiteral, Principal: c.administrator,
				Operation: kmsg.ACLOperationAll, Permission: kmsg.ACLPermissionTypeAllow}})
		if err != nil {
			t.Fatal(err)
		}
		for claim, want := range map[string]bool{"": c.without, "groups": c.with} {
			static := setting.NewValues(map[string]string{"authorizer.class.name": "acl", setting.GroupsClaim: claim,
				"sasl.oauthbearer.jwks.endpoint.url": "file:///keys.json"})
			rules := &Rules{policy: access.NewPolicy(setting.Layers{Static: static}), image: img}
			if got := rules.deniedAdministrator("pay") != nil; got != want {
				t.Errorf("%+v with the claim %q: %v", c, claim, got)
			}
		}
	}
}
