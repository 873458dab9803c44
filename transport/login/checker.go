package login

import (
	"context"
	"crypto/x509"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/format/claim"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

// A token with an unknown key waits for the keys to be read, as on Kafka's listeners.
const (
	tokenKeysWait = 6 * time.Second
	tokenKeysPoll = 50 * time.Millisecond
)

var scramMechanisms = []message.SCRAMMechanism{message.SCRAMSHA256, message.SCRAMSHA512}

// checker checks each kind of credentials against a realm.
type checker struct {
	// name is the listener in the audit log.
	name string
	// image returns the metadata; nil while the node starts or stops.
	image func() *image.Image
	audit *audit.Log
	// hashing is held while a password is hashed, so that a flood of logins takes one processor.
	hashing sync.Mutex
}

func (c *checker) client(given Credentials, principal string) audit.Client {
	return audit.Client{Listener: c.name, Principal: principal, Remote: given.Remote, ID: given.Agent}
}

// refuseBlocked refuses a client whose credentials are right if a block covers it. Otherwise it
// makes the login end when one does.
func (c *checker) refuseBlocked(l *Login, who audit.Client) error {
	if err := c.audit.RefuseBlocked(c.image(), who); err != nil {
		return Refusal(err.Error())
	}
	person := message.Person{Principal: who.Principal, Names: who.Names}
	l.proofs = append(l.proofs, func() bool { return c.image().BlockOf(person) == nil })
	return nil
}

// accept records a login whose credentials are right, unless a block covers it.
func (c *checker) accept(l *Login, who audit.Client) error {
	err := c.refuseBlocked(l, who)
	if err == nil {
		c.audit.LoggedIn(who)
	}
	return err
}

// byCertificate gives the login the principal of a certificate that the realm trusts.
func (c *checker) byCertificate(l *Login, realm Realm, given Credentials) error {
	principal, err := realm.Principal(given.Chain[0])
	if err != nil {
		c.audit.LoginFailed(c.client(given, ""), given.Chain[0].Subject.String(), err.Error())
		return ErrCertificate
	}
	l.Principal = principal
	l.bindCertificate(realm, given.Chain)
	return c.accept(l, c.client(given, principal))
}

// bindCertificate makes the login end when the realm no longer trusts the client's certificate.
func (l *Login) bindCertificate(realm Realm, chain []*x509.Certificate) {
	l.certificate = chain[0]
	l.proofs = append(l.proofs, func() bool { return realm.Trust.accepts(chain) })
}

// byToken gives the login the principal of a token. It calls admit before it waits.
func (c *checker) byToken(ctx context.Context, l *Login, realm Realm, given Credentials, admit func() error) error {
	rules := realm.SASL.Tokens()
	bearer, err := rules.Bearer(time.Now(), given.Token)
	if err != nil {
		if err := admit(); err != nil {
			return err
		}
		keysRead, until := rules.AwaitedKeys(given.Token), time.Now().Add(tokenKeysWait)
		for keysRead != nil && !keysRead() && time.Now().Before(until) && ctx.Err() == nil {
			sleep(ctx, tokenKeysPoll)
		}
		if keysRead != nil {
			bearer, err = rules.Bearer(time.Now(), given.Token)
		}
	}
	if err != nil && rules.LacksKeys() {
		return ErrKeysUnknown
	}
	if err != nil {
		c.audit.LoginFailed(c.client(given, ""), bearer.User, "OAUTHBEARER: "+err.Error())
		sleep(ctx, realm.SASL.FailureDelay)
		if cause, isOfGroups := errors.AsType[claim.GroupsError](err); isOfGroups {
			return ErrToken + ": " + Refusal(cause)
		}
		return ErrToken
	}
	l.Principal = "User:" + bearer.User
	l.Groups = bearer.Groups
	l.token = given.Token
	l.proofs = append(l.proofs, l.tokenProof(realm))
	who := c.client(given, l.Principal)
	who.Groups = l.Groups
	who.Names = auth.ReadableNames(given.Token, bearer.User)
	return c.accept(l, who)
}

// tokenProof returns the function that reports whether the login's token gives its principal in a
// realm, and no other groups. That ends when the token expires or loses its key.
func (l *Login) tokenProof(realm Realm) func() bool {
	return func() bool {
		bearer, err := realm.SASL.Tokens().Bearer(time.Now(), l.token)
		return err == nil && "User:"+bearer.User == l.Principal &&
			(bearer.Groups == nil || bearer.Groups.AreUnknown() ||
				slices.Equal(bearer.Groups.Encode(), l.Groups.Encode()))
	}
}

// setUser makes the login that of a user, for as long as the passwords are those in img.
func (c *checker) setUser(l *Login, realm Realm, img *image.Image, user string) {
	l.Principal = "User:" + user
	l.Lifetime = realm.Lifetime()
	l.Password = &message.Login{SCRAMUser: message.SCRAMUser{User: user, Mechanism: message.SCRAMSHA512}}
	for _, mechanism := range scramMechanisms {
		key := storedKey(img, user, mechanism)
		if key != "" {
			l.Password.Mechanism = mechanism
			l.Password.StoredKey = key
		}
		l.proofs = append(l.proofs, func() bool {
			now := c.image()
			return now != nil && storedKey(now, user, mechanism) == key
		})
	}
}

func storedKey(img *image.Image, user string, mechanism message.SCRAMMechanism) string {
	if c := img.Credential(user, mechanism); c != nil {
		return c.StoredKey
	}
	return ""
}

// admitAll is the admit function of a caller that limits slow logins in another way.
func admitAll() error { return nil }

// sleep waits for a time, or until the context is done.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
