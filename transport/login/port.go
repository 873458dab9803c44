package login

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"net/http"
	"net/netip"
	"sync"

	"github.com/troupe-broker/troupe/actors/broker/access"
	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/audit"
)

// provenMax is how many passwords a port remembers.
const provenMax = 10_000

// Port checks the clients of one listener, whose TLS handshake has checked their certificates.
type Port struct {
	checker
	realm Realm
	// salt makes the hashes in proven useless elsewhere.
	salt string

	mu sync.Mutex
	// proven are hashes of passwords that were right. Most clients connect often, and a SCRAM
	// password is expensive to check.
	proven map[[sha256.Size]byte]bool
}

// NewPort returns the checks of a listener. metadata returns nil while the node starts or stops.
func NewPort(realm Realm, metadata func() *image.Image, log *audit.Log) *Port {
	return &Port{checker: checker{name: realm.Name, image: metadata, audit: log}, realm: realm,
		salt: rand.Text(), proven: map[[sha256.Size]byte]bool{}}
}

// LogIn checks a request. Before it does something slow it calls admit, and gives up with its
// error. A wrong password or token is refused after connection.failed.authentication.delay.ms.
//
// A port without SASL ignores passwords, as clients may be configured with one for all
// environments.
func (p *Port) LogIn(r *http.Request, admit func() error) (l *Login, err error) {
	l = &Login{}
	switch realm, given := p.realm, FromRequest(r); {
	case realm.SASL == nil && len(given.Chain) == 0:
		l.Principal = Anonymous
	case realm.SASL == nil:
		err = p.byCertificate(l, realm, given)
	case given.HasToken && realm.TakesTokens():
		err = p.byToken(r.Context(), l, realm, given, admit)
	case given.HasPassword:
		err = p.byPassword(l, given.User, given.Password, access.RemoteAddress(given.Remote), admit)
		if err == ErrPassword {
			sleep(r.Context(), realm.SASL.FailureDelay)
		}
	case realm.TakesPasswords():
		err = ErrNoPassword
	default:
		err = ErrNoToken
	}
	if err != nil {
		return nil, err
	}
	return l, nil
}

// CheckPassword reports whether a password is right. It does not delay a refusal.
func (p *Port) CheckPassword(user, password string, from netip.Addr) bool {
	return p.byPassword(&Login{}, user, password, from, admitAll) == nil
}

// byPassword gives the login the principal of a user. A proven password takes no long time, and has
// no further line in the audit log.
func (p *Port) byPassword(l *Login, user, password string, from netip.Addr, admit func() error) error {
	img := p.image()
	if img == nil || !p.isProven(p.hash(img, user, password)) {
		if err := admit(); err != nil {
			return err
		}
		if img == nil || !p.prove(img, user, password, from) {
			return ErrPassword
		}
	}
	p.setUser(l, p.realm, img, user)
	return p.refuseBlocked(l, audit.Client{Listener: p.name, Principal: l.Principal, Remote: from.String()})
}

// prove reports whether a password is right, and remembers it if it is.
func (p *Port) prove(img *image.Image, user, password string, from netip.Addr) bool {
	hash := p.hash(img, user, password)
	p.hashing.Lock()
	// Many clients of a user start at once, and one of them may have been first.
	right := p.isProven(hash) || p.realm.SASL.CheckPassword(img, user, password)
	p.hashing.Unlock()
	who := audit.Client{Listener: p.name, Principal: "User:" + user, Remote: from.String()}
	if !right {
		p.audit.LoginFailed(who, user, string(ErrPassword))
		return false
	}
	if img.BlockOf(message.Person{Principal: who.Principal}) == nil {
		p.audit.LoggedIn(who)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.proven) >= provenMax {
		clear(p.proven)
	}
	p.proven[hash] = true
	return true
}

func (p *Port) isProven(hash [sha256.Size]byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.proven[hash]
}

// hash identifies a user with a password. It changes with the user's password in the metadata.
func (p *Port) hash(img *image.Image, user, password string) [sha256.Size]byte {
	all := append(make([]byte, 0, 256), p.salt...)
	add := func(text string) { all = append(binary.AppendUvarint(all, uint64(len(text))), text...) }
	add(user)
	add(password)
	for _, mechanism := range scramMechanisms {
		add(storedKey(img, user, mechanism))
	}
	return sha256.Sum256(all)
}
