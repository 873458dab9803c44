package login

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/audit"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
	"github.com/troupe-broker/troupe/transport/testcert"
)

const failureDelay = time.Second

// world has the user ann, whose password is "secret", and a realm of each kind. Its time is
// virtual.
type world struct {
	t      *testing.T
	img    *image.Image
	log    strings.Builder
	audit  *audit.Log
	trust  Trust
	chains map[string][]*x509.Certificate
	realms map[string]Realm
}

func inWorld(t *testing.T, name string, test func(t *testing.T, w *world)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, newWorld(t)) }) })
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, img: image.Empty(), chains: map[string][]*x509.Certificate{}}
	w.audit = audit.New(slog.New(slog.NewTextHandler(&w.log, nil)))
	w.setPassword("secret")
	authorities := x509.NewCertPool()
	for _, name := range []string{"ann", "bob", "unmapped", "untrusted"} {
		leaf := testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true}).Leaf
		w.chains[name] = []*x509.Certificate{leaf}
		if name != "untrusted" {
			authorities.AddCert(leaf)
		}
	}
	w.trust.SetAuthorities(authorities)
	sasl := func(m auth.Mechanism, lifetime time.Duration) *auth.Settings {
		m.MaxReauth = lifetime
		return &auth.Settings{Mechanisms: []auth.Mechanism{m}, FailureDelay: failureDelay}
	}
	scram := sasl(auth.SCRAM(message.SCRAMSHA256, "", ""), time.Hour)
	w.realms = map[string]Realm{
		"open":      {},
		"scram":     {SASL: scram},
		"short":     {SASL: sasl(auth.Plain(map[string]string{"ann": "secret"}), time.Minute)},
		"plain":     {SASL: sasl(auth.Plain(map[string]string{"ann": "other"}), 0)},
		"oauth":     {SASL: sasl(auth.OAuthBearer(auth.OAuth{SubClaim: "sub"}), 0)},
		"nickname":  {SASL: sasl(auth.OAuthBearer(auth.OAuth{SubClaim: "nick"}), 0)},
		"requested": {ClientAuth: tls.VerifyClientCertIfGiven},
		"mtls":      {ClientAuth: tls.RequireAndVerifyClientCert},
		"both":      {ClientAuth: tls.RequireAndVerifyClientCert, SASL: scram},
	}
	return w
}

func commonName(c *x509.Certificate) (string, error) {
	if c.Subject.CommonName == "unmapped" {
		return "", errors.New("no rule matches")
	}
	return "User:" + c.Subject.CommonName, nil
}

func (w *world) named(names string) (all []Realm) {
	for name := range strings.FieldsSeq(names) {
		r := w.realms[name]
		r.Name = name
		r.Trust = &w.trust
		r.Principal = commonName
		all = append(all, r)
	}
	return all
}

func (w *world) image() *image.Image { return w.img }

func (w *world) setPassword(password string) {
	c := auth.Credential("ann", password, message.SCRAMSHA256, "salt", 1)
	img, _, err := w.img.Apply(w.img.Index+1, &message.SCRAMRecord{SCRAMCredential: *c})
	if err != nil {
		w.t.Fatal(err)
	}
	w.img = img
}

// request returns one with credentials such as "cert=ann basic=ann:secret". A token is ann's, and
// is valid for the given time.
func (w *world) request(credentials string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	for one := range strings.FieldsSeq(credentials) {
		switch kind, value, _ := strings.Cut(one, "="); kind {
		case "cert":
			r.TLS = &tls.ConnectionState{PeerCertificates: w.chains[value], VerifiedChains: [][]*x509.Certificate{w.chains[value]}}
		case "unverified":
			r.TLS = &tls.ConnectionState{PeerCertificates: w.chains[value]}
		case "basic":
			user, password, _ := strings.Cut(value, ":")
			r.SetBasicAuth(user, password)
		case "token":
			valid, _ := time.ParseDuration(value)
			claims := fmt.Appendf(nil, `{"sub":"ann","nick":"annie","exp":%d}`, time.Now().Add(valid).Unix())
			encode := base64.RawURLEncoding.EncodeToString
			r.Header.Set("Authorization", "bearer "+encode([]byte(`{"alg":"none"}`))+"."+encode(claims)+".")
		}
	}
	return r
}

func (w *world) port(realm string) *Port { return NewPort(w.named(realm)[0], w.image, w.audit) }

// enter logs in at a gateway: with the password if there is one.
func (w *world) enter(realms, ports, credentials string) (*Login, error) {
	g, given := NewGateway("GATEWAY", w.named(realms), w.named(ports), w.image, w.audit), FromRequest(w.request(credentials))
	if given.HasPassword {
		return g.CheckPassword(w.t.Context(), given), nil
	}
	return g.Identify(w.t.Context(), given)
}

// outcome is what a client and an operator see of a login.
type outcome struct {
	principal       string
	err             error
	lifetime, delay time.Duration
	// logged is a part of the only line in the audit log; empty if there is none.
	logged string
}

func (w *world) expect(want outcome, logIn func() (*Login, error)) *Login {
	w.t.Helper()
	w.log.Reset()
	began := time.Now()
	l, err := logIn()
	got := outcome{err: err, delay: time.Since(began), logged: w.log.String()}
	if l != nil {
		got.principal = l.Principal
		got.lifetime = l.Lifetime
	}
	if want.logged != "" && strings.Contains(got.logged, want.logged) && strings.Count(got.logged, "\n") == 1 {
		got.logged = want.logged
	}
	if got != want || l != nil && !l.IsValid() || strings.Contains(w.log.String(), "secret") {
		w.t.Errorf("got %+v, want %+v", got, want)
	}
	return l
}

const annLoggedIn = `"client logged in" principal=User:ann`

var (
	anonymous  = outcome{principal: Anonymous}
	ann        = outcome{principal: "User:ann", logged: annLoggedIn}
	annForHour = outcome{principal: "User:ann", lifetime: time.Hour, logged: annLoggedIn}
	expired    = outcome{err: ErrToken, delay: failureDelay, logged: `user=ann err="OAUTHBEARER: the token has expired`}
	unmapped   = outcome{err: ErrCertificate, logged: `user="CN=unmapped" err="no rule matches"`}
)

func wrongPassword(err error, user string) outcome {
	return outcome{err: err, delay: failureDelay, logged: "user=" + user + ` err="wrong user or password"`}
}

func TestPort(t *testing.T) {
	for _, c := range []struct {
		realm, credentials string
		want               outcome
		isSlow             bool
	}{
		{"open", "", anonymous, false},
		{"open", "basic=ann:wrong", anonymous, false},
		{"requested", "unverified=ann", anonymous, false},
		{"mtls", "cert=ann basic=bob:secret", ann, false},
		{"mtls", "cert=unmapped", unmapped, false},
		{"scram", "", outcome{err: ErrNoPassword}, false},
		{"scram", "token=1h", outcome{err: ErrNoPassword}, false},
		{"scram", "basic=ann:secret", annForHour, true},
		{"scram", "basic=ann:wrong", wrongPassword(ErrPassword, "ann"), true},
		{"scram", "basic=ann:", wrongPassword(ErrPassword, "ann"), true},
		{"scram", "basic=nobody:secret", wrongPassword(ErrPassword, "nobody"), true},
		{"both", "cert=ann", outcome{err: ErrNoPassword}, false},
		{"both", "cert=bob basic=ann:secret", annForHour, true},
		{"oauth", "", outcome{err: ErrNoToken}, false},
		{"oauth", "basic=ann:secret", wrongPassword(ErrPassword, "ann"), true},
		{"oauth", "token=1h", ann, false},
		{"oauth", "token=-1h", expired, true},
	} {
		inWorld(t, c.realm+" "+c.credentials, func(_ *testing.T, w *world) {
			p, r, throttled := w.port(c.realm), w.request(c.credentials), errors.New("throttled")
			refuse := func() (*Login, error) { return p.LogIn(r, func() error { return throttled }) }
			if !c.isSlow {
				w.expect(c.want, refuse)
				return
			}
			w.expect(outcome{err: throttled}, refuse)
			w.expect(c.want, func() (*Login, error) { return p.LogIn(r, admitAll) })
		})
	}
}

func TestPortRemembersAPasswordUntilItChanges(t *testing.T) {
	inWorld(t, "scram", func(_ *testing.T, w *world) {
		p, slow := w.port("scram"), 0
		logIn := func() (*Login, error) {
			return p.LogIn(w.request("basic=ann:secret"), func() error {
				slow++
				return nil
			})
		}
		w.expect(annForHour, logIn)
		w.expect(outcome{principal: "User:ann", lifetime: time.Hour}, logIn)
		w.setPassword("second")
		w.expect(wrongPassword(ErrPassword, "ann"), logIn)
		w.img = nil
		w.expect(outcome{err: ErrPassword, delay: failureDelay}, logIn)
		if slow != 3 {
			w.t.Errorf("%d logins were slow, want all but the second", slow)
		}
	})
}

func TestGateway(t *testing.T) {
	noCertificate := outcome{logged: `user=ann err="the client has no certificate"`}
	for _, c := range []struct {
		realms, credentials string
		want                outcome
		realm               string
		hasKey              bool
	}{
		{"", "", anonymous, "", false},
		{"requested", "cert=untrusted", anonymous, "", false},
		{"requested", "cert=unmapped", unmapped, "", false},
		{"requested scram", "", outcome{}, "", false},
		{"mtls", "cert=ann", ann, "mtls", true},
		{"mtls", "cert=untrusted", outcome{}, "", false},
		{"mtls", "unverified=ann", outcome{}, "", false},
		{"plain scram", "basic=ann:secret", annForHour, "scram", false},
		{"plain scram", "basic=ann:wrong", wrongPassword(nil, "ann"), "", false},
		{"plain scram", "basic=nobody:secret", wrongPassword(nil, "nobody"), "", false},
		{"scram", "token=1h", outcome{}, "", false},
		{"both", "cert=ann", outcome{}, "", false},
		{"both", "basic=ann:secret", noCertificate, "", false},
		{"both", "cert=untrusted basic=ann:secret", noCertificate, "", false},
		{"both", "cert=bob basic=ann:secret", annForHour, "both", false},
		{"mtls oauth", "token=1h", ann, "oauth", true},
		{"oauth mtls", "token=-1h", expired, "", false},
	} {
		inWorld(t, c.realms+" "+c.credentials, func(t *testing.T, w *world) {
			l := cmp.Or(w.expect(c.want, func() (*Login, error) { return w.enter(c.realms, "", c.credentials) }), &Login{})
			if l.Realm != c.realm || (l.Key() != "") != c.hasKey {
				t.Errorf("the realm is %q and the key %q", l.Realm, l.Key())
			}
		})
	}
}

func TestPortsOfAGateway(t *testing.T) {
	for _, c := range []struct {
		realm, port, credentials, lacks string
		lifetime                        time.Duration
	}{
		{"", "open", "", "", 0},
		{"", "scram", "", "a login,", 0},
		{"", "mtls", "cert=ann", "a client certificate, and", 0},
		{"scram", "short", "basic=ann:secret", "", time.Minute},
		{"scram", "plain", "basic=ann:secret", "a password that", time.Hour},
		{"scram", "oauth", "basic=ann:secret", "an OAuth token,", time.Hour},
		{"scram", "mtls", "basic=ann:secret cert=ann", "", time.Hour},
		{"scram", "mtls", "basic=ann:secret cert=bob", "a client certificate of User:ann", time.Hour},
		{"scram", "both", "basic=ann:secret cert=bob", "", time.Hour},
		{"scram", "both", "basic=ann:secret cert=untrusted", "a client certificate that", time.Hour},
		{"oauth", "oauth", "token=1h", "", 0},
		{"oauth", "nickname", "token=1h", "a token that", 0},
		{"oauth", "scram", "token=1h", "a password, and", 0},
		{"mtls", "oauth", "cert=ann token=1h", "an OAuth token,", 0},
	} {
		inWorld(t, c.realm+" "+c.port+" "+c.credentials, func(t *testing.T, w *world) {
			l, _ := w.enter(c.realm, c.port, c.credentials)
			if lacks := l.Lacks[c.port]; !strings.HasPrefix(lacks, c.lacks) || c.lacks == "" && lacks != "" || l.Lifetime != c.lifetime {
				t.Errorf("the login lacks %q, and has the lifetime %v", lacks, l.Lifetime)
			}
		})
	}
}

func TestLoginsEnd(t *testing.T) {
	distrust := func(w *world) { w.trust.SetAuthorities(x509.NewCertPool()) }
	wait := func(*world) { time.Sleep(2 * time.Hour) }
	for name, c := range map[string]struct {
		realm, port, credentials string
		end                      func(*world)
	}{
		"a new password":         {"scram", "", "basic=ann:secret", func(w *world) { w.setPassword("second") }},
		"no metadata":            {"short", "", "basic=ann:secret", func(w *world) { w.img = nil }},
		"an expired token":       {"oauth", "", "token=1h", wait},
		"an expired certificate": {"mtls", "", "cert=ann", wait},
		"other authorities":      {"both", "", "cert=ann basic=ann:secret", distrust},
		"those of a port":        {"oauth", "mtls", "cert=ann token=1h", distrust},
	} {
		inWorld(t, name, func(t *testing.T, w *world) {
			l, _ := w.enter(c.realm, c.port, c.credentials)
			isBound := strings.Contains(c.credentials, "cert=")
			if !l.IsValid() || !l.Accepts(w.request("cert=ann")) || l.Accepts(w.request("cert=bob")) == isBound || l.Accepts(w.request("")) == isBound {
				t.Errorf("the login is not valid, or accepts the wrong certificates: %+v", l)
			}
			c.end(w)
			if l.IsValid() {
				t.Error("the login is still valid")
			}
		})
	}
}
