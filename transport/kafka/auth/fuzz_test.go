package auth

import (
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
)

// FuzzTokens sends arbitrary tokens to each mechanism. None of them fits the password.
func FuzzTokens(f *testing.F) {
	f.Add("n,,n=alice,r=x", "c=biws,r=xserver,p=AAAA")
	f.Add("n,a=a=2C,n=a=2C,r=x,tokenauth=true", "")
	f.Add("\x00alice\x00x", "")
	env := environment(Credential("alice", "secret", message.SCRAMSHA256, "0123456789abcdef", DefaultIterations))
	s := &Settings{Mechanisms: []Mechanism{Plain(map[string]string{"alice": "qbGvV8mzT7"}), SCRAM(message.SCRAMSHA256, "", "")}}
	f.Fuzz(func(t *testing.T, first, second string) {
		for _, m := range s.Mechanisms {
			a := New(s)
			a.Handshake(0, m.Name, noon)
			if _, _, failed := a.Step(env, []byte(first)); failed == nil {
				a.Step(env, []byte(second))
			}
			if a.Authenticated() {
				t.Errorf("%s: authenticated by %q, %q", m.Name, first, second)
			}
		}
	})
}
