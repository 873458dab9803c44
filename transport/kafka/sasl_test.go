package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/transport/kafka/auth"
)

const failureDelay = 100 * time.Millisecond

// secured returns a connection to a listener where alice can log in.
func secured(t testing.TB) *harness {
	plain := auth.Plain(map[string]string{"alice": "secret"})
	plain.MaxReauth = time.Minute
	return newHarness(t, cluster(nil), func(o *Options) {
		o.SASL = &auth.Settings{Mechanisms: []auth.Mechanism{plain, auth.SCRAM(message.SCRAMSHA256, "", "")}, FailureDelay: failureDelay}
	})
}

func authenticate(h *harness, token string) *kmsg.SASLAuthenticateResponse {
	return call(h, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(token)}, kmsg.NewPtrSASLAuthenticateResponse(), 2)
}

func handshake(h *harness, mechanism string, version int16) *kmsg.SASLHandshakeResponse {
	return call(h, &kmsg.SASLHandshakeRequest{Mechanism: mechanism}, kmsg.NewPtrSASLHandshakeResponse(), version)
}

// TestSASLLogin checks the usual order of a client's first requests.
func TestSASLLogin(t *testing.T) {
	h := secured(t)
	call(h, &kmsg.ApiVersionsRequest{ClientSoftwareName: "x", ClientSoftwareVersion: "1"}, kmsg.NewPtrApiVersionsResponse(), 4)
	if r := handshake(h, "PLAIN", 1); r.ErrorCode != 0 || len(r.SupportedMechanisms) != 2 {
		t.Fatalf("the handshake: %+v", r)
	}
	if r := authenticate(h, "\x00alice\x00secret"); r.ErrorCode != 0 || r.SessionLifetimeMillis != 60_000 {
		t.Fatalf("the login: %+v", r)
	}
	call(h, kmsg.NewPtrMetadataRequest(), kmsg.NewPtrMetadataResponse(), 9)
	if r := authenticate(h, "\x00alice\x00secret"); r.ErrorCode != int16(message.IllegalSASLState) {
		t.Errorf("a second login without a handshake: %+v", r)
	}
	h.now = h.now.Add(2 * time.Minute)
	h.ask(kmsg.NewPtrMetadataRequest(), 9, 1)
	if h.silent(); !h.wire.closed {
		t.Error("the connection outlives its session")
	}
}

// TestRawSASLTokens checks a login with version 0 of the handshake, after which tokens have no
// header.
func TestRawSASLTokens(t *testing.T) {
	h := secured(t)
	handshake(h, "PLAIN", 0)
	h.tell(&Frame{Bytes: []byte("\x00alice\x00secret")})
	if len(h.wire.answers) != 1 || len(h.wire.answers[0]) != 0 {
		t.Fatalf("the answers to the token are %q", h.wire.answers)
	}
	h.wire.answers = nil
	call(h, kmsg.NewPtrMetadataRequest(), kmsg.NewPtrMetadataResponse(), 9)

	h = secured(t)
	handshake(h, "PLAIN", 0)
	h.tell(&Frame{Bytes: []byte("\x00alice\x00wrong")})
	h.sleep(failureDelay)
	if h.silent(); !h.wire.closed {
		t.Error("the connection is open after a wrong password")
	}
}

// TestWrongPassword checks that the response to a failed login comes late, and that the connection
// ends after it.
func TestWrongPassword(t *testing.T) {
	h := secured(t)
	audited(h)
	handshake(h, "PLAIN", 1)
	h.ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00alice\x00wrong")}, 2, 42)
	h.sleep(failureDelay - 1)
	if h.silent(); h.wire.closed {
		t.Fatal("the connection is closed before its response")
	}
	h.sleep(1)
	r := read(h, kmsg.NewPtrSASLAuthenticateResponse(), 2, 42)
	if r.ErrorCode != int16(message.SASLAuthenticationFailed) || *r.ErrorMessage != "Authentication failed: Invalid username or password" || !h.wire.closed {
		t.Errorf("%+v, closed: %v", r, h.wire.closed)
	}
	if !strings.Contains(h.logged.String(), "alice") || strings.Contains(h.logged.String(), "wrong\"") {
		t.Errorf("the log has %s", h.logged.String())
	}
}

// TestUnknownMechanism checks that the client learns the enabled ones before the connection ends.
func TestUnknownMechanism(t *testing.T) {
	h := secured(t)
	r := handshake(h, "GSSAPI", 1)
	if r.ErrorCode != int16(message.UnsupportedSASLMechanism) || len(r.SupportedMechanisms) != 2 || !h.wire.closed {
		t.Errorf("%+v, closed: %v", r, h.wire.closed)
	}
}

// TestNothingBeforeLogin checks that a connection ends at any request that needs a login first.
func TestNothingBeforeLogin(t *testing.T) {
	for row := range servedVersions().all {
		if row.key == apiVersionsKey || row.key == saslHandshake.key {
			continue
		}
		h := secured(t)
		h.tell(&Frame{Bytes: request(filled(row.key, row.max, 1), row.max, 1)})
		if h.silent(); !h.wire.closed || len(h.asks) > 0 || len(h.sent) > 0 {
			t.Errorf("API key %d was served", row.key)
		}
	}
}

// FuzzLogin sends a client's first frames to a listener with SASL. Nothing but a login may be
// served.
func FuzzLogin(f *testing.F) {
	f.Add(request(&kmsg.SASLHandshakeRequest{Mechanism: "PLAIN"}, 1, 1), request(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00alice\x00x")}, 2, 2), []byte{})
	f.Add(request(&kmsg.SASLHandshakeRequest{Mechanism: "SCRAM-SHA-256"}, 0, 1), []byte("n,,n=alice,r=x"), []byte("c=biws,r=x,p=AAAA"))
	f.Add(request(kmsg.NewPtrApiVersionsRequest(), 0, 1), request(kmsg.NewPtrMetadataRequest(), 9, 2), []byte{0, 3})
	f.Fuzz(func(t *testing.T, a, b, last []byte) {
		h := secured(t)
		for _, frame := range [][]byte{a, b, last} {
			h.tell(&Frame{Bytes: append([]byte(nil), frame...)})
		}
		h.sleep(time.Minute)
		if len(h.asks) > 0 || countLines(h, "panic=") > 0 {
			t.Errorf("served without a login: %+v, log: %s", h.asks, h.logged.String())
		}
	})
}
