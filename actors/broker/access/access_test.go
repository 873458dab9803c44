package access

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

const (
	topic    = kmsg.ACLResourceTypeTopic
	literal  = kmsg.ACLResourcePatternTypeLiteral
	prefixed = kmsg.ACLResourcePatternTypePrefixed
	allow    = kmsg.ACLPermissionTypeAllow
	deny     = kmsg.ACLPermissionTypeDeny
)

func anyRule(t *rapid.T) message.ACL {
	return message.ACL{
		ResourceType: rapid.SampledFrom([]kmsg.ACLResourceType{topic, topic, kmsg.ACLResourceTypeGroup}).Draw(t, "type"),
		Pattern:      rapid.SampledFrom([]kmsg.ACLResourcePatternType{literal, prefixed}).Draw(t, "pattern"),
		Name:         rapid.SampledFrom([]string{"*", "a", "ab", "abc", "b", "hard"}).Draw(t, "name"),
		Principal:    rapid.SampledFrom([]string{"User:a", "User:b", "User:*"}).Draw(t, "principal"),
		Host:         rapid.SampledFrom([]string{"*", "*", "192.0.2.1", "192.0.2.2"}).Draw(t, "host"),
		Operation:    kmsg.ACLOperation(rapid.IntRange(2, 12).Draw(t, "operation")),
		Permission:   rapid.SampledFrom([]kmsg.ACLPermissionType{allow, allow, deny}).Draw(t, "permission"),
	}
}

func imageOf(rules ...message.ACL) *image.Image {
	records := make([]message.MetadataRecord, len(rules))
	for i := range rules {
		records[i] = &message.ACLRecord{ACL: rules[i]}
	}
	img, _, err := image.Empty().Apply(1, records...)
	if err != nil {
		panic(err)
	}
	return img
}

// applies, isAbout and decideNaively are the rules of S119 and S120 with a comparison of every ACL.
func applies(r message.ACL, a Action) bool {
	return r.ResourceType == a.Type && (r.Pattern == literal && (r.Name == "*" || r.Name == a.Name) || r.Pattern == prefixed && strings.HasPrefix(a.Name, r.Name))
}

func isAbout(r message.ACL, c Client) bool {
	return (r.Principal == c.Principal || r.Principal == "User:*") && (r.Host == "*" || r.Host == c.Address.String())
}

func decideNaively(p *Policy, rules []message.ACL, c Client, a Action) bool {
	implied := map[kmsg.ACLOperation][]kmsg.ACLOperation{
		kmsg.ACLOperationDescribe:        {kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter},
		kmsg.ACLOperationDescribeConfigs: {kmsg.ACLOperationAlterConfigs},
	}
	any, allowed, denied := false, false, false
	for _, r := range rules {
		if !applies(r, a) {
			continue
		}
		any = true
		if !isAbout(r, c) {
			continue
		}
		exact := r.Operation == a.Operation || r.Operation == kmsg.ACLOperationAll
		denied = denied || r.Permission == deny && exact
		allowed = allowed || r.Permission == allow && exact
		for _, op := range implied[a.Operation] {
			allowed = allowed || r.Permission == allow && r.Operation == op
		}
	}
	return p.superUsers[c.Principal] || !denied && (allowed || !any && p.allowByDefault)
}

func anyPolicy(t *rapid.T) *Policy {
	p := &Policy{superUsers: map[string]bool{}, allowByDefault: rapid.Bool().Draw(t, "default")}
	if rapid.IntRange(0, 9).Draw(t, "super") == 0 {
		p.superUsers["User:a"] = true
	}
	return p
}

var client = Client{Principal: "User:a", Address: netip.MustParseAddr("192.0.2.1")}

func TestDecideIsTheNaiveModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, rules := anyPolicy(t), rapid.SliceOfN(rapid.Custom(anyRule), 0, 8).Draw(t, "rules")
		a := Action{kmsg.ACLOperation(rapid.IntRange(3, 12).Draw(t, "asked")), topic, rapid.SampledFrom([]string{"a", "ab", "abcd", "b", "c", "*"}).Draw(t, "resource")}
		d := p.Decide(imageOf(rules...), client, a)
		if want := decideNaively(p, rules, client, a); d.Allowed != want {
			t.Fatalf("%+v: %+v, want %v", a, d, want)
		}
		if d.Reason == ByACL && (!applies(*d.ACL, a) || !isAbout(*d.ACL, client) || (d.ACL.Permission == allow) != d.Allowed) {
			t.Fatalf("%+v: the rule %s did not decide", a, Text(d.ACL))
		}
	})
}

// TestDecideForAnyIsTheNaiveModel compares with a search for a resource that can be used. Kafka
// ignores literal denials within a prefix, because a prefix has more names than they can cover.
func TestDecideForAnyIsTheNaiveModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p, rules := anyPolicy(t), rapid.SliceOfN(rapid.Custom(anyRule), 0, 8).Draw(t, "rules")
		strict := *p
		strict.allowByDefault = false
		want := decideNaively(p, rules, client, Action{kmsg.ACLOperationWrite, topic, anyName})
		for _, name := range []string{"a", "ab", "abc", "b", "hard", "a\x01", "ab\x01", "abc\x01", "b\x01", "hard\x01", "*\x01", "\x01"} {
			want = want || decideNaively(&strict, rules, client, Action{kmsg.ACLOperationWrite, topic, name})
		}
		if d := p.DecideForAny(imageOf(rules...), client, kmsg.ACLOperationWrite, topic); d.Allowed != want {
			t.Fatalf("%+v, want %v", d, want)
		}
	})
}

func TestPolicyComesFromTheSettings(t *testing.T) {
	of := func(given map[string]string) *Policy {
		return NewPolicy(setting.Layers{Static: setting.NewValues(given)})
	}
	if p := of(map[string]string{"super.users": "User:a"}); p != nil || !p.Decide(imageOf(), client, Action{}).Allowed {
		t.Errorf("without an authorizer: %+v", p)
	}
	p := of(map[string]string{"authorizer.class.name": "acl", "super.users": " User:CN=a,O=b ; User:c;", "allow.everyone.if.no.acl.found": "true"})
	if p == nil || !p.allowByDefault || len(p.superUsers) != 2 || !p.superUsers["User:CN=a,O=b"] {
		t.Errorf("%+v", p)
	}
}

func TestAddressesAreComparedByValue(t *testing.T) {
	for _, c := range []struct {
		host, address string
		want          bool
	}{
		{"0:0:0:0:0:0:0:1", "::1", true},
		{"::1", "::1", true},
		{"127.0.0.1", "127.0.0.1", true},
		{"127.0.0.2", "127.0.0.1", false},
		{"localhost", "127.0.0.1", false},
		{"192.0.2.9/24", "192.0.2.200", true},
		{"192.0.2.0/25", "192.0.2.200", false},
		{"::ffff:192.0.2.0/120", "192.0.2.200", true},
		{"2001:db8::/32", "2001:db8:1::7", true},
		{"0.0.0.0/0", "::1", false},
		{"192.0.2.0/33", "192.0.2.0", false},
	} {
		rule := message.ACL{Principal: "User:a", Host: c.host}
		who := Client{Principal: "User:a", Address: netip.MustParseAddr(c.address)}
		if who.matches(&rule) != c.want {
			t.Errorf("%s matches %s: %v", c.address, c.host, !c.want)
		}
	}
}
