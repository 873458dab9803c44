package kafka

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

// TestOnlySuperUsersGetCredentialsOfSuperUsers has a client that the rules allow everything.
func TestOnlySuperUsersGetCredentialsOfSuperUsers(t *testing.T) {
	for _, c := range []struct {
		client, user string
		allowed      bool
	}{{"ops", "root", false}, {"ops", "anna", true}, {"boss", "root", true}} {
		open := func() *harness {
			token := message.DelegationToken{ID: "t", Owner: "User:" + c.user, Requester: "User:" + c.user, Expires: noon.UnixMilli() + 1000}
			h := newHarness(t, cluster(nil, &message.DelegationTokenRecord{DelegationToken: token}), func(o *Options) {
				o.principal = "User:" + c.client
				o.Static = setting.NewValues(map[string]string{"authorizer.class.name": "acl", "super.users": "User:root;User:boss",
					"allow.everyone.if.no.acl.found": "true", "delegation.token.secret.key": "key"})
			})
			h.reply = func(message.Address, any) any {
				return &message.Results{Problems: []message.Problem{{Code: message.PolicyViolation}}}
			}
			return h
		}
		reached := func(code int16) bool { return code == int16(message.PolicyViolation) }
		for _, q := range []*kmsg.AlterUserSCRAMCredentialsRequest{
			{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: c.user, Mechanism: 1}}},
			{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{Name: c.user, Mechanism: 1, Iterations: 4096}}},
		} {
			r := call(open(), q, kmsg.NewPtrAlterUserSCRAMCredentialsResponse(), 0).Results[0]
			if reached(r.ErrorCode) != c.allowed || !c.allowed && !strings.Contains(*r.ErrorMessage, "super.users") {
				t.Errorf("%+v: a password: %+v", c, r)
			}
		}
		create := &kmsg.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: &c.user}
		if r := call(open(), create, kmsg.NewPtrCreateDelegationTokenResponse(), 3); reached(r.ErrorCode) != c.allowed {
			t.Errorf("%+v: a new token: %+v", c, r)
		}
		seen := call(open(), &kmsg.DescribeDelegationTokenRequest{}, kmsg.NewPtrDescribeDelegationTokenResponse(), 3).TokenDetails
		if len(seen) > 0 != c.allowed {
			t.Errorf("%+v: tokens: %+v", c, seen)
		}
	}
}
