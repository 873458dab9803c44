package node

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
	"github.com/troupe-broker/troupe/transport/login"
)

// TestRefusedPasswordsAreNamed checks the log of a port that takes passwords, for users who share
// an address and are refused within a second, and for repetitions just before the node stops.
func TestRefusedPasswordsAreNamed(t *testing.T) {
	c, err := NewConfig(map[string]string{"authorizer.class.name": "acl"})
	if err != nil {
		t.Fatal(err)
	}
	var written strings.Builder
	n := &Node{config: c, log: c.Logger(&written)}
	n.audit = audit.New(n.log)
	users := &auth.Settings{Mechanisms: []auth.Mechanism{auth.Plain(map[string]string{"guest": "hunter22"})}}
	port := login.NewPort(login.Realm{Name: "HTTP", SASL: users}, image.Empty, n.audit)
	for _, user := range []string{"anna", "ben", "carl", "carl", "carl", "guest"} {
		r := httptest.NewRequest("GET", "/metrics", nil)
		r.SetBasicAuth(user, "hunter22")
		if _, err := port.LogInOperator(access.NewPolicy(c.Layers()), r); err == nil {
			t.Errorf("%s is let in", user)
		}
	}
	n.flushLog()
	for _, want := range []string{"user=anna", "user=ben", "user=carl", "count=2", `"access denied" principal=User:guest`} {
		if !strings.Contains(written.String(), want) || strings.Contains(written.String(), "hunter22") {
			t.Fatalf("want %s and no password:\n%s", want, written.String())
		}
	}
}
