package auth

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"iter"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/message"
)

var noon = time.UnixMilli(1_700_000_000_000)

// directory is a list of users.
type directory []*message.SCRAMCredential

func (d directory) Credential(user string, mechanism message.SCRAMMechanism) *message.SCRAMCredential {
	for _, c := range d {
		if c.User == user && c.Mechanism == mechanism {
			return c
		}
	}
	return nil
}

func (directory) WasDeleted(string) bool { return false }

func (d directory) DelegationToken(id string) *message.DelegationToken {
	if id != "token" {
		return nil
	}
	return &message.DelegationToken{ID: id, Owner: "User:alice", Expires: noon.Add(time.Minute).UnixMilli()}
}

func (d directory) Credentials() iter.Seq[*message.SCRAMCredential] { return slices.Values(d) }

func environment(users ...*message.SCRAMCredential) *Environment {
	return &Environment{Now: noon, Nonce: func() string { return "server" }, Users: directory(users)}
}

func login(t *testing.T, s *Settings, mechanism string) *Authenticator {
	t.Helper()
	a := New(s)
	if code := a.Handshake(1, mechanism, noon); code != message.OK {
		t.Fatalf("the handshake has code %v", code)
	}
	return a
}

// TestPlain checks which tokens of PLAIN are accepted.
func TestPlain(t *testing.T) {
	s := &Settings{Mechanisms: []Mechanism{Plain(map[string]string{"alice": "secret", "Zoë": "é"})}}
	for token, want := range map[string]string{
		"\x00alice\x00secret":      "",
		"alice\x00alice\x00secret": "",
		"\x00Zoë\x00é":             "",
		"\x00alice\x00Secret":      "Authentication failed: Invalid username or password",
		"\x00bob\x00secret":        "Authentication failed: Invalid username or password",
		"bob\x00alice\x00secret":   "Authentication failed: Client requested an authorization id that is different from username",
		"\x00alice\x00":            "Authentication failed: password not specified",
		"\x00\x00secret":           "Authentication failed: username not specified",
		"alice\x00secret":          "Invalid SASL/PLAIN response: expected 3 tokens, got 2",
		"":                         "Invalid SASL/PLAIN response: expected 3 tokens, got 1",
	} {
		a := login(t, s, "PLAIN")
		_, _, failed := a.Step(environment(), []byte(token))
		if want == "" && (failed != nil || !a.Authenticated()) || want != "" && (failed == nil || failed.Text != want || a.Authenticated()) {
			t.Errorf("%q: %+v, want %q", token, failed, want)
		}
	}
}

// scramClient is the client's half of SCRAM-SHA-256.
type scramClient struct{ user, password, header string }

func (s scramClient) first() string { return s.header + "n=" + s.user + ",r=client" }

func (s scramClient) final(t *testing.T, answer []byte) (text, signature string) {
	return s.finalAfter(t, "n="+s.user+",r=client", answer)
}

// finalAfter is final for a first message with extensions.
func (s scramClient) finalAfter(t *testing.T, first string, answer []byte) (text, signature string) {
	if fields := strings.Split(string(answer), ","); len(fields) != 3 || fields[0] != "r=clientserver" {
		t.Fatalf("the server answers %s", answer)
	}
	return s.finalWith(first, answer, "r=clientserver")
}

// finalWith is finalAfter with any nonce.
func (s scramClient) finalWith(first string, answer []byte, nonce string) (text, signature string) {
	fields := strings.Split(string(answer), ",")
	salt, _ := base64.StdEncoding.DecodeString(fields[1][2:])
	iterations, _ := strconv.Atoi(fields[2][2:])
	salted, _ := pbkdf2.Key(sha256.New, s.password, salt, iterations, 32)
	mac := func(key []byte, text string) []byte {
		m := hmac.New(sha256.New, key)
		m.Write([]byte(text))
		return m.Sum(nil)
	}
	text = "c=" + base64.StdEncoding.EncodeToString([]byte(s.header)) + "," + nonce
	signed := first + "," + string(answer) + "," + text
	key := mac(salted, "Client Key")
	stored := sha256.Sum256(key)
	proof := mac(stored[:], signed)
	for i := range proof {
		proof[i] ^= key[i]
	}
	return text + ",p=" + base64.StdEncoding.EncodeToString(proof), "v=" + base64.StdEncoding.EncodeToString(mac(mac(salted, "Server Key"), signed))
}

// TestSCRAM checks logins of users in the metadata, of the one in the configuration, and of
// unknown ones, which take the same steps.
func TestSCRAM(t *testing.T) {
	alice := Credential("alice", "secret", message.SCRAMSHA256, "0123456789abcdef", 5000)
	odd := Credential("a,b=c", "secret", message.SCRAMSHA256, "0123456789abcdef", 5000)
	other := Credential("admin", "new", message.SCRAMSHA512, "0123456789abcdef", 5000)
	s := &Settings{Mechanisms: []Mechanism{SCRAM(message.SCRAMSHA256, "admin", "first")}}
	for _, c := range []struct {
		client scramClient
		users  []*message.SCRAMCredential
		ok     bool
	}{
		{scramClient{"alice", "secret", "n,,"}, []*message.SCRAMCredential{alice}, true},
		{scramClient{"alice", "secret", "y,a=alice,"}, []*message.SCRAMCredential{alice}, true},
		{scramClient{"a=2Cb=3Dc", "secret", "n,,"}, []*message.SCRAMCredential{alice, odd}, true},
		{scramClient{"alice", "wrong", "n,,"}, []*message.SCRAMCredential{alice}, false},
		{scramClient{"bob", "secret", "n,,"}, []*message.SCRAMCredential{alice}, false},
		{scramClient{"admin", "first", "n,,"}, nil, true},
		{scramClient{"admin", "wrong", "n,,"}, nil, false},
		{scramClient{"admin", "first", "n,,"}, []*message.SCRAMCredential{other}, false},
	} {
		env := environment(c.users...)
		a := login(t, s, "SCRAM-SHA-256")
		answer, _, failed := a.Step(env, []byte(c.client.first()))
		if failed != nil {
			t.Errorf("%+v: refused before the proof: %v", c.client, failed)
			continue
		}
		text, signature := c.client.final(t, answer)
		answer, _, failed = a.Step(env, []byte(text))
		if c.ok && (failed != nil || string(answer) != signature || !a.Authenticated()) || !c.ok && (failed == nil || a.Authenticated()) {
			t.Errorf("%+v: %s, %v", c.client, answer, failed)
		}
	}
}

// TestUnknownUsersLookTheSame checks that an unknown user has one salt on all nodes, with the
// length and iterations of known ones.
func TestUnknownUsersLookTheSame(t *testing.T) {
	env := environment(Credential("alice", "secret", message.SCRAMSHA256, "0123456789abcdef", 5000))
	answers := map[string]int{}
	for range 2 {
		s := &Settings{Mechanisms: []Mechanism{SCRAM(message.SCRAMSHA256, "", "")}}
		for _, user := range []string{"bob", "carol"} {
			answer, _, _ := login(t, s, "SCRAM-SHA-256").Step(env, []byte("n,,n="+user+",r=client"))
			answers[string(answer)]++
			if !strings.HasSuffix(string(answer), "==,i=5000") || len(answer) != len("r=clientserver,s=")+24+len(",i=5000") {
				t.Errorf("%s gets %s", user, answer)
			}
		}
	}
	if len(answers) != 2 {
		t.Errorf("the answers are %v, want one for each user", answers)
	}
}

// TestSaltsOfUnknownUsersStay checks that a new password of another user does not change them, as
// long as the configuration has an administrator: those of known users do not change either.
func TestSaltsOfUnknownUsersStay(t *testing.T) {
	s := &Settings{Mechanisms: []Mechanism{SCRAM(message.SCRAMSHA256, "admin", "first")}}
	answers := map[string]bool{}
	for _, password := range []string{"old", "new"} {
		env := environment(Credential("alice", password, message.SCRAMSHA256, "0123456789abcdef", 5000))
		answer, _, _ := login(t, s, "SCRAM-SHA-256").Step(env, []byte("n,,n=bob,r=client"))
		answers[string(answer)] = true
	}
	if len(answers) != 1 {
		t.Errorf("the answers are %v", answers)
	}
}

// TestMalformedSCRAM checks that wrong messages are refused.
func TestMalformedSCRAM(t *testing.T) {
	s := &Settings{Mechanisms: []Mechanism{SCRAM(message.SCRAMSHA512, "", "")}}
	for _, token := range []string{"", "n", "n,,", "p=tls-unique,,n=a,r=b", "n,,n=a", "n,,r=b,n=a", "n,,n=,r=b", "n,,n=a=,r=b", "n,,n=a,r=", "n,a=b,n=a,r=b",
		"n,,n=a,r=" + strings.Repeat("x", scramTokenBytesMax)} {
		if _, _, failed := login(t, s, "SCRAM-SHA-512").Step(environment(), []byte(token)); failed == nil {
			t.Errorf("%.40q was accepted", token)
		}
	}
	for _, token := range []string{"", "c=biws", "c=biws,r=clientserver", "c=biws,r=clientserver,p=", "c=biws,r=clientserver,p=AAAA", "c=biws,r=client,p=AAAA", "c=!,r=clientserver,p=AAAA", "c=AAAA,r=clientserver,p=AAAA"} {
		a := login(t, s, "SCRAM-SHA-512")
		if _, _, failed := a.Step(environment(), []byte("n,,n=a,r=client")); failed != nil {
			t.Fatal(failed)
		}
		if _, _, failed := a.Step(environment(), []byte(token)); failed == nil {
			t.Errorf("%q was accepted", token)
		}
	}
}

// TestOrderOfRequests checks which requests a client may send before and after its login (S115).
func TestOrderOfRequests(t *testing.T) {
	const metadata = 3
	a := New(&Settings{Mechanisms: []Mechanism{Plain(map[string]string{"alice": "secret"})}})
	admits := func(state string, want ...int16) {
		t.Helper()
		for _, key := range []int16{metadata, handshakeKey, versionsKey, authenticateKey} {
			if err := a.Admit(key, noon); (err == nil) != slices.Contains(want, key) {
				t.Errorf("%s: API key %d: %v", state, key, err)
			}
		}
	}
	admits("new", versionsKey, handshakeKey)
	a.VersionsAnswered()
	admits("after ApiVersions", handshakeKey)
	if code := a.Handshake(1, "GSSAPI", noon); code != message.UnsupportedSASLMechanism {
		t.Errorf("GSSAPI has code %v", code)
	}
	a.Handshake(1, "PLAIN", noon)
	admits("after the handshake", authenticateKey)
	a.Step(environment(), []byte("\x00alice\x00secret"))
	admits("authenticated", metadata, handshakeKey, versionsKey, authenticateKey)
	if a.Principal() != "User:alice" {
		t.Errorf("the principal is %s", a.Principal())
	}
}

// TestReauthentication checks the lifetime of a session, and that user and mechanism must stay.
func TestReauthentication(t *testing.T) {
	plain := Plain(map[string]string{"alice": "secret", "bob": "secret"})
	plain.MaxReauth = time.Minute
	s := &Settings{Mechanisms: []Mechanism{plain, SCRAM(message.SCRAMSHA256, "", "")}}
	begin := func() *Authenticator {
		a := login(t, s, "PLAIN")
		if _, lifetime, failed := a.Step(environment(), []byte("\x00alice\x00secret")); lifetime != time.Minute || failed != nil {
			t.Fatalf("the session lasts %v, %v", lifetime, failed)
		}
		return a
	}
	a := begin()
	late := noon.Add(time.Minute + 1)
	if a.Admit(3, noon.Add(time.Minute)) != nil || a.Admit(3, late) != ErrExpired || a.Admit(handshakeKey, late) != nil {
		t.Error("after its session, a client may only authenticate")
	}
	if code := a.Handshake(1, "PLAIN", late); code != message.OK {
		t.Fatalf("the second handshake has code %v", code)
	}
	env := environment()
	env.Now = late
	if _, _, failed := a.Step(env, []byte("\x00alice\x00secret")); failed != nil || a.Admit(3, late.Add(time.Second)) != nil {
		t.Errorf("the client could not authenticate again: %v", failed)
	}
	if code := a.Handshake(1, "PLAIN", late.Add(time.Second-1)); code != message.IllegalSASLState {
		t.Errorf("a third handshake at once has code %v", code)
	}
	a = begin()
	a.Handshake(1, "PLAIN", noon)
	if _, _, failed := a.Step(environment(), []byte("\x00bob\x00secret")); failed == nil || failed.Text != "Cannot change principals during re-authentication from User.alice: User.bob" {
		t.Errorf("another user: %v", failed)
	}
	a = begin()
	a.Handshake(1, "SCRAM-SHA-256", noon)
	if _, _, failed := a.Step(environment(), []byte("n,,n=alice,r=x")); failed == nil || !strings.Contains(failed.Text, "SCRAM-SHA-256") {
		t.Errorf("another mechanism: %v", failed)
	}
}

// TestDelegationToken checks a login with a token's secret, which is that of its owner.
func TestDelegationToken(t *testing.T) {
	secret := base64.StdEncoding.EncodeToString(TokenSecret("key", "token"))
	for _, c := range []struct {
		id, password, key string
		after             time.Duration
		ok                bool
	}{
		{"token", secret, "key", 0, true},
		{"token", secret, "key", time.Minute, false},
		{"token", secret, "", 0, false},
		{"token", "x", "key", 0, false},
		{"other", secret, "key", 0, false},
	} {
		env := environment()
		env.TokenKey = c.key
		env.Now = noon.Add(c.after)
		a := login(t, &Settings{Mechanisms: []Mechanism{SCRAM(message.SCRAMSHA256, "", "")}}, "SCRAM-SHA-256")
		client := scramClient{c.id, c.password, "n,,"}
		answer, _, failed := a.Step(env, []byte(client.first()+",tokenauth=true"))
		if failed != nil {
			t.Fatal(failed)
		}
		text, _ := client.finalAfter(t, client.first()[3:]+",tokenauth=true", answer)
		_, lifetime, failed := a.Step(env, []byte(text))
		if c.ok && (failed != nil || a.Principal() != "User:alice" || !a.ByToken() || lifetime != time.Minute) || !c.ok && failed == nil {
			t.Errorf("%+v: %s, %v, %v", c, a.Principal(), lifetime, failed)
		}
	}
}
