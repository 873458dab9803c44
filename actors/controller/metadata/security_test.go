package metadata

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// securityTest applies requests one after the other.
type securityTest struct {
	t   *testing.T
	img *image.Image
}

func newSecurityTest(t *testing.T) *securityTest {
	c := newMixedCluster(t)
	c.start(1, 0)
	return &securityTest{t, c.image}
}

func ask[R any](s *securityTest, request any) R {
	s.t.Helper()
	e, ok := (&StateMachine{Node: 1}).Decide(s.img, s.img.Index+1, request)
	if !ok {
		s.t.Fatalf("%T is no request", request)
	}
	if e.Image != nil {
		s.img = e.Image
	}
	return e.Reply.(R)
}

func codes(r *message.Results) (all []message.Code) {
	for _, p := range r.Problems {
		all = append(all, p.Code)
	}
	return all
}

func expectCodes(t *testing.T, r *message.Results, want ...message.Code) {
	t.Helper()
	got := codes(r)
	if len(got) != len(want) {
		t.Fatalf("%d results, want %d", len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("result %d is %+v, want code %d", i, r.Problems[i], want[i])
		}
	}
}

func TestACLsAreCreatedAndDeleted(t *testing.T) {
	s := newSecurityTest(t)
	rule := message.ACL{ResourceType: kmsg.ACLResourceTypeTopic, Pattern: kmsg.ACLResourcePatternTypePrefixed, Name: "orders.", Principal: "User:a", Host: "*",
		Operation: kmsg.ACLOperationRead, Permission: kmsg.ACLPermissionTypeAllow}
	wrong := []message.ACL{rule, rule, rule, rule, rule, rule, rule, rule}
	wrong[1].ResourceType = kmsg.ACLResourceTypeAny
	wrong[2].Pattern = kmsg.ACLResourcePatternTypeMatch
	wrong[3].Operation = kmsg.ACLOperationAny
	wrong[4].Permission = 0
	wrong[5].Name = ""
	wrong[6].ResourceType = kmsg.ACLResourceTypeCluster
	wrong[7].Principal = "a"
	refused := message.InvalidRequest
	expectCodes(t, ask[*message.Results](s, &message.CreateACLs{ACLs: wrong}), 0, refused, refused, refused, refused, refused, refused, refused)
	expectCodes(t, ask[*message.Results](s, &message.CreateACLs{ACLs: wrong[:1]}), 0)
	if s.img.ACLCount() != 1 || !s.img.HasACL(&rule) {
		t.Fatalf("there are %d rules", s.img.ACLCount())
	}
	name := "orders.eu"
	filters := []message.ACLFilter{{ResourceType: 1, Pattern: 3, Name: &name, Operation: 1, Permission: 1}, {ResourceType: 1, Pattern: 2, Name: &name, Operation: 1, Permission: 1}, {}}
	r := ask[*message.ACLsDeleted](s, &message.DeleteACLs{Filters: filters})
	if len(r.Results[0].ACLs) != 0 || len(r.Results[1].ACLs) != 1 || r.Results[2].Code != refused || s.img.ACLCount() != 0 {
		t.Errorf("%+v, and %d rules are left", r.Results, s.img.ACLCount())
	}
}

func TestCredentialsAreSetAndDeleted(t *testing.T) {
	s := newSecurityTest(t)
	good := message.SCRAMCredential{User: "a", Mechanism: message.SCRAMSHA256, Iterations: 4096, Salt: "s", StoredKey: "k", ServerKey: "k"}
	few, many, unnamed, unknown, twice, otherTwice, noKey := good, good, good, good, good, good, good
	few.User = "few"
	few.Iterations = 4095
	many.User = "many"
	many.Iterations = 16385
	unnamed.User = ""
	unknown.User = "unknown"
	unknown.Mechanism = 3
	twice.User = "twice"
	otherTwice.User = "twice"
	otherTwice.Mechanism = message.SCRAMSHA512
	noKey.User = "no key"
	noKey.StoredKey = ""
	m := &message.AlterSCRAMCredentials{Deletions: []message.SCRAMUser{{User: "gone", Mechanism: 1}},
		Upsertions: []message.SCRAMCredential{good, few, many, unnamed, unknown, twice, otherTwice, noKey}}
	expectCodes(t, ask[*message.Results](s, m), message.ResourceNotFound, 0, message.UnacceptableCredential, message.UnacceptableCredential, message.UnacceptableCredential,
		message.UnsupportedSASLMechanism, message.DuplicateResource, message.DuplicateResource, message.UnacceptableCredential)
	if c := s.img.Credential("a", message.SCRAMSHA256); c == nil || *c != good || s.img.CredentialCount() != 1 {
		t.Fatalf("%+v of %d", c, s.img.CredentialCount())
	}
	expectCodes(t, ask[*message.Results](s, &message.AlterSCRAMCredentials{Deletions: []message.SCRAMUser{good.Key()}}), 0)
	if s.img.CredentialCount() != 0 {
		t.Error("the credential is still there")
	}
}

func TestClientQuotasAreSetAndRemoved(t *testing.T) {
	s := newSecurityTest(t)
	name := "a"
	user := message.QuotaEntity{{Type: "user", Name: &name}}
	set := func(e message.QuotaEntity, key string, value float64) message.AlterQuotaEntry {
		return message.AlterQuotaEntry{Entity: e, Ops: []message.QuotaOp{{Key: key, Value: value}}}
	}
	m := &message.AlterClientQuotas{Entries: []message.AlterQuotaEntry{
		set(user, "producer_byte_rate", 1000), set(user, "producer_rate", 1), set(user, "request_percentage", 0), set(nil, "request_percentage", 1),
		set(message.QuotaEntity{{Type: "ip"}}, "connection_creation_rate", 5), set(message.QuotaEntity{{Type: "ip"}, {Type: "user"}}, "request_percentage", 5),
	}}
	refused := message.InvalidRequest
	expectCodes(t, ask[*message.Results](s, m), 0, refused, refused, refused, 0, refused)
	if v, ok := s.img.Quota(user).Value("producer_byte_rate"); v != 1000 || !ok || s.img.QuotaCount() != 2 {
		t.Fatalf("%v %v, %d entities", v, ok, s.img.QuotaCount())
	}
	gone := &message.AlterClientQuotas{Entries: []message.AlterQuotaEntry{{Entity: user, Ops: []message.QuotaOp{{Key: "producer_byte_rate", Remove: true}}}}}
	expectCodes(t, ask[*message.Results](s, gone), 0)
	if s.img.Quota(user) != nil {
		t.Error("the quota is still there")
	}
}
