package clientconfig

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/internal/format/saslprep"
)

// newSCRAM returns the mechanism SCRAM-SHA-256 or SCRAM-SHA-512.
func newSCRAM(name string, typed scram.Auth) sasl.Mechanism {
	mechanism := scram.Auth.AsSha512Mechanism
	if name == "SCRAM-SHA-256" {
		mechanism = scram.Auth.AsSha256Mechanism
	}
	normal := typed
	normal.Pass, _ = saslprep.Normalize(typed.Pass)
	if normal.Pass == typed.Pass {
		return mechanism(typed)
	}
	return &twoForms{forms: [2]sasl.Mechanism{mechanism(typed), mechanism(normal)}}
}

// twoForms is SCRAM with a password that differs from its normal form (RFC 8265), for example by a
// no-break space. Kafka's tools store it as typed, and other tools in the normal form. Logins take
// turns with the two until one succeeds.
type twoForms struct {
	forms    [2]sasl.Mechanism
	attempts atomic.Uint32
	// accepted is the form with which a login has succeeded; nil before that.
	accepted atomic.Pointer[sasl.Mechanism]
}

func (m *twoForms) Name() string { return m.forms[0].Name() }

func (m *twoForms) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	form := m.accepted.Load()
	if form == nil {
		form = &m.forms[(m.attempts.Add(1)-1)%2]
	}
	session, first, err := (*form).Authenticate(ctx, host)
	return observedSession{session, func() { m.accepted.Store(form) }}, first, err
}

// HasTwoPasswords reports whether the logins of a client take turns with two forms of a password.
func HasTwoPasswords(client *kgo.Client) (two bool) {
	if mechanisms, _ := client.OptValue(kgo.SASL).([]sasl.Mechanism); len(mechanisms) > 0 {
		_, two = mechanisms[0].(*twoForms)
	}
	return two
}

// observedSession calls a function when its login has succeeded.
type observedSession struct {
	sasl.Session
	succeeded func()
}

func (s observedSession) Challenge(challenge []byte) (done bool, answer []byte, err error) {
	done, answer, err = s.Session.Challenge(challenge)
	if done && err == nil {
		s.succeeded()
	}
	return done, answer, err
}
