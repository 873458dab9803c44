package auth

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

// TestEmptyPasswordIsNone checks that a user of the configuration with an empty password cannot log
// in, on any port.
func TestEmptyPasswordIsNone(t *testing.T) {
	s := &Settings{Mechanisms: []Mechanism{SCRAM(message.SCRAMSHA256, "admin", ""), Plain(map[string]string{"admin": ""})}}
	if s.CheckPassword(directory{}, "admin", "") {
		t.Error("the empty password is accepted as it is")
	}
	a, client := login(t, s, "SCRAM-SHA-256"), scramClient{"admin", "", "n,,"}
	answer, _, _ := a.Step(environment(), []byte(client.first()))
	final, _ := client.final(t, answer)
	if _, _, failed := a.Step(environment(), []byte(final)); failed == nil || a.Claimed() != "admin" {
		t.Errorf("SCRAM: the failure is %v, of the user %q", failed, a.Claimed())
	}
}

// TestRepeatedNonce checks the last message of older versions of librdkafka, and that no other text
// may come before the nonce.
func TestRepeatedNonce(t *testing.T) {
	s := &Settings{Mechanisms: []Mechanism{SCRAM(message.SCRAMSHA256, "admin", "secret")}}
	for nonce, want := range map[string]bool{"clientclientserver": true, "otherclientserver": false, "client": false} {
		a, client := login(t, s, "SCRAM-SHA-256"), scramClient{"admin", "secret", "n,,"}
		answer, _, _ := a.Step(environment(), []byte(client.first()))
		final, _ := client.finalWith("n=admin,r=client", answer, "r="+nonce)
		if a.Step(environment(), []byte(final)); a.Authenticated() != want {
			t.Errorf("%s: authenticated is %v", nonce, !want)
		}
	}
}
