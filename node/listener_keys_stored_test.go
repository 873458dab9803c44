package node

import (
	"crypto/ecdsa"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// flakyIssuer serves its keys while its status is 200.
type flakyIssuer struct {
	url, token string
	status     atomic.Int32
	content    atomic.Pointer[[]byte]
}

func newFlakyIssuer(t *testing.T, status int32) *flakyIssuer {
	i, key := &flakyIssuer{}, newKey(t)
	i.status.Store(status)
	i.content.Store(new(jwks(map[string]*ecdsa.PrivateKey{"a": key})))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(i.status.Load()))
		w.Write(*i.content.Load())
	}))
	t.Cleanup(server.Close)
	i.url = server.URL + "/keys"
	signer := must[jose.Signer](t)(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, nil))
	claims := jwt.Claims{Subject: "alice", Issuer: server.URL, Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}
	i.token = must[string](t)(jwt.Signed(signer).Claims(claims).Serialize())
	return i
}

// start starts a node that waits for the keys only once.
func (i *flakyIssuer) start(t *testing.T, data string, more ...string) (*Node, error) {
	config := configured(t, data, append(more, "listeners=SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.oauthbearer.jwks.endpoint.url="+i.url, "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER",
		"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config="+scramAdmin)...)
	config.Listeners[0].keys.patience = 0
	config.otherPorts.http.sasl = config.Listeners[0].sasl // as if other machines reached the port
	return Start(config, io.Discard)
}

func (i *flakyIssuer) logIn(t *testing.T, n *Node) error {
	return connectWith(t, n.Kafka(), "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER",
		"sasl.oauthbearer.token.endpoint.url=file://"+inFile(t, "token", i.token))
}

func TestANodeRestartsWithStoredKeys(t *testing.T) {
	i, data := newFlakyIssuer(t, http.StatusOK), t.TempDir()
	must[*Node](t)(i.start(t, data)).Close()
	i.status.Store(http.StatusServiceUnavailable)
	n := must[*Node](t)(i.start(t, data))
	if err := i.logIn(t, n); err != nil {
		t.Errorf("a token during the outage: %v", err)
	}

	i.status.Store(http.StatusOK)
	i.content.Store(new([]byte(`{"keys":[]}`)))
	if n.config.Listeners[0].keys.load(t.Context()) == nil {
		t.Error("the keys are not withdrawn")
	}
	n.Close()
	i.status.Store(http.StatusServiceUnavailable)
	n = must[*Node](t)(i.start(t, data))
	defer n.Close()
	if len(n.config.Listeners[0].keys.find("")) > 0 {
		t.Error("a restart brings withdrawn keys back")
	}
}

func TestANewNodeServesPasswordsWhileTheIssuerIsDown(t *testing.T) {
	i := newFlakyIssuer(t, http.StatusNotFound)
	if _, err := i.start(t, t.TempDir()); err == nil || !strings.Contains(err.Error(), "404") {
		t.Fatalf("a start with a wrong address of the keys: %v", err)
	}
	i.status.Store(http.StatusBadGateway)
	n := must[*Node](t)(i.start(t, t.TempDir()))
	defer n.Close()
	err := connectWith(t, n.Kafka(), "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512",
		"sasl.jaas.config="+scramAdmin)
	if err != nil {
		t.Errorf("a password during the outage: %v", err)
	}
	// Java's clients try again after a closed connection, but not after a refusal.
	if response := sendToken(t, n.Kafka(), i.token); len(response) > 0 {
		t.Errorf("a token that cannot be checked gets the response %q", response)
	}
	i.status.Store(http.StatusOK)
	if err := i.logIn(t, n); err != nil {
		t.Errorf("a token after the outage: %v", err)
	}
}

func TestHTTPPortsAreUnavailableForTokensWithoutKeys(t *testing.T) {
	i := newFlakyIssuer(t, http.StatusBadGateway)
	n := must[*Node](t)(i.start(t, t.TempDir(), "http.listener=127.0.0.1:0", "registry.listener=127.0.0.1:0"))
	defer n.Close()
	for _, address := range []string{n.http.Address() + "/metrics", n.Registry() + "/subjects"} {
		q := must[*http.Request](t)(http.NewRequest("GET", "http://"+address, nil))
		q.Header.Set("Authorization", "Bearer "+i.token)
		r := must[*http.Response](t)(http.DefaultClient.Do(q))
		body := must[[]byte](t)(io.ReadAll(r.Body))
		r.Body.Close()
		if r.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(body), "jwks.endpoint.url") {
			t.Errorf("%s responds with %d: %s", address, r.StatusCode, body)
		}
	}
	if !n.openPorts()[0].LacksTokenKeys {
		t.Error("the report does not show that the keys are missing")
	}
}

// sendToken returns the response to a login with a token; nothing if the node closes
// the connection instead.
func sendToken(t *testing.T, address, token string) (response []byte) {
	conn := must[net.Conn](t)(net.Dial("tcp", address))
	defer conn.Close()
	for _, q := range []kmsg.Request{&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "OAUTHBEARER"},
		&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("n,,\x01auth=Bearer " + token + "\x01\x01")}} {
		must[int](t)(conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1)))
		var size uint32
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return nil
		}
		response = make([]byte, size)
		must[int](t)(io.ReadFull(conn, response))
	}
	return response
}

func TestStoredKeysExpire(t *testing.T) {
	files, lock, err := OpenDirectory(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	open := func() *storedKeys { return openStoredKeys(files, slog.New(slog.DiscardHandler)) }
	first := time.Now()
	last := first.Add(storedKeysRenewal)
	open().save("a", []byte("keys"), first)
	open().save("a", []byte("keys"), last)
	s := open()
	if string(s.find("a", last.Add(storedKeysAgeMax))) != "keys" {
		t.Error("a later read does not renew the keys")
	}
	if s.find("a", last.Add(storedKeysAgeMax+time.Second)) != nil || s.find("b", last) != nil {
		t.Error("old keys count, or the keys of another address")
	}
}
