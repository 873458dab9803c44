package metadata

import (
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
)

func TestACLsAreLimited(t *testing.T) {
	s := newSecurityTest(t)
	rules := make([]message.ACL, aclsMax+2)
	for i := range rules {
		rules[i] = message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: strconv.Itoa(i),
			Principal: "User:a", Host: "*", Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeAllow}
	}
	rules[0].Name = strings.Repeat("x", securityNameMax+1)
	r := ask[*message.Results](s, &message.CreateACLs{ACLs: rules})
	ends := &message.Results{Problems: append(r.Problems[:1], r.Problems[aclsMax:]...)}
	expectCodes(t, ends, message.InvalidRequest, message.OK, message.InvalidRequest)
}

func TestCredentialsAreLimited(t *testing.T) {
	all := make([]message.SCRAMCredential, credentialsMax+1)
	for i := range all {
		all[i] = message.SCRAMCredential{User: strconv.Itoa(i), Mechanism: message.SCRAMSHA256, Iterations: iterationsMin,
			Salt: "s", StoredKey: "k", ServerKey: "k"}
	}
	r := ask[*message.Results](newSecurityTest(t), &message.AlterSCRAMCredentials{Upsertions: all})
	expectCodes(t, &message.Results{Problems: r.Problems[credentialsMax-1:]}, message.OK, message.UnacceptableCredential)
}

func TestEntitiesWithQuotasAreLimited(t *testing.T) {
	all := make([]message.AlterQuotaEntry, quotasMax+1)
	for i := range all {
		name := strconv.Itoa(i)
		all[i].Entity = message.QuotaEntity{{Type: "user", Name: &name}}
		all[i].Ops = []message.QuotaOp{{Key: "producer_byte_rate", Value: 1}}
	}
	r := ask[*message.Results](newSecurityTest(t), &message.AlterClientQuotas{Entries: all})
	expectCodes(t, &message.Results{Problems: r.Problems[quotasMax-1:]}, message.OK, message.InvalidRequest)
}

func TestRenewersAreLimited(t *testing.T) {
	m := &message.AlterDelegationToken{Token: message.DelegationToken{ID: "a", Renewers: make([]string, renewersMax+1)}, Create: true}
	expectCodes(t, ask[*message.Results](newSecurityTest(t), m), message.InvalidRequest)
}
