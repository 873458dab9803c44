package manifest

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/apps/security"
)

var awkward = append(strings.Fields(`a b 0 0123 1e+06 1e3 1.0 1_000 0x1F 12:30 2027-01-01 9223372036854775808 .inf _1
	yes No null ~ true True << = - --- ... ? : # & * ! | > ' " % @ , [ ] { } \ {{a}} ${a} <a> User: é 😀`),
	" ", "\n", "\n", "\n  ", "a\nb", "\r", "\t", "\x00", "\x1a", "\x7f", "\xff", "\u0085", "\u00a0", "\u2028", "\ufeff",
	"\ufffd", "\uffff", "```", strings.Repeat("k", 1100))

func TestAnyTextComesBack(t *testing.T) {
	for _, s := range awkward {
		checkRoundTrip(t, s)
	}
	chance := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		s := ""
		for range 2 + chance.IntN(4) {
			s += awkward[chance.IntN(len(awkward))]
		}
		checkRoundTrip(t, s)
	}
}

func FuzzWrite(f *testing.F) {
	f.Add("a\n b\n")
	f.Fuzz(func(t *testing.T, s string) {
		if s != "" && s != "name" {
			checkRoundTrip(t, s)
		}
	})
}

func checkRoundTrip(t *testing.T, s string) {
	values := map[string]string{s: s, "connector.class": "A", "empty": ""}
	rule := security.Rule{ResourceType: kmsg.ACLResourceTypeTopic + kmsg.ACLResourceType(len(s)%len(resourceKeys)),
		Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: s, Principal: "User:" + s, Host: s,
		Operation: kmsg.ACLOperationAll, Permission: kmsg.ACLPermissionTypeDeny}
	content := written(t, &Manifest{
		Groups: []Group{{Name: s, Config: SettingsOf(values)}}, Users: []User{{Name: s}}, ACLs: []ACL{{Rule: rule}},
		Quotas:     []Quota{{Quota: security.Quota{Entity: security.Entity{User: s, ClientID: s}}}},
		Schemas:    []Subject{{Name: s, Versions: []Schema{{Type: "AVRO", Text: s}}}},
		Connectors: []Connector{{Name: s, Config: SettingsOf(values)}},
	})
	m := mustRead(t, content)
	texts := []string{s, m.Groups[0].Name, m.Users[0].Name, m.Quotas[0].User, m.Quotas[0].ClientID, m.Schemas[0].Name,
		m.Schemas[0].Versions[0].Text, m.Connectors[0].Name}
	if len(slices.Compact(texts)) != 1 || m.ACLs[0].Rule != rule || !maps.Equal(m.Groups[0].Config.Values(), values) ||
		!maps.Equal(m.Connectors[0].Config.Values(), values) {
		t.Fatalf("%q is written as\n%s\nand read as\n%s", s, content, written(t, m))
	}
}

func TestAnyQuotaComesBack(t *testing.T) {
	for _, limit := range []float64{1, 0.1, 1e-9, 1234567, 1 << 40, math.MaxInt64, math.MaxFloat64} {
		q := security.Quota{Entity: security.Entity{User: "a"},
			Limits: map[string]float64{"producer_byte_rate": limit, "request_percentage": limit}}
		m := mustRead(t, written(t, &Manifest{Quotas: []Quota{{Quota: q}}}))
		if got := m.Quotas[0].Limits; !maps.Equal(got, q.Limits) {
			t.Errorf("%v is read as %v", limit, got)
		}
	}
}
