package rest

import (
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupe-broker/troupe/internal/format/schemas/wire"
)

type properties = map[string]string

const stringSchema = `{"schema":"\"string\""}`

func serve(t *testing.T, handle http.HandlerFunc) string {
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	return server.URL
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func fetch(t *testing.T, address string, p properties) error {
	c, err := Open(Config{URL: address, Properties: p, NoFile: true})
	if err == nil {
		_, err = c.ByID(t.Context(), wire.SchemaID{ID: 1}, "orders-value")
	}
	return err
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if got := fmt.Sprint(err); (err == nil) != (text == "") || !strings.Contains(got, text) || strings.Contains(got, "secret!") {
		t.Errorf("the error is %v, want %q and no password", err, text)
	}
}

func TestFailover(t *testing.T) {
	var failures atomic.Int32
	failing := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		failures.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	good := serve(t, func(w http.ResponseWriter, q *http.Request) {
		if body, _ := io.ReadAll(q.Body); q.RequestURI != "/base/subjects/a%2Fb" || string(body) != `"body"` {
			t.Errorf("the request is %s with %q", q.RequestURI, body)
		}
	})
	c, _ := Open(Config{URL: failing + " , " + good + "/base/", NoFile: true})
	for range 3 {
		wantError(t, c.API.Do(t.Context(), http.MethodPost, "/subjects/a%2Fb", "body", nil), "")
	}
	if failures.Load() != 1 {
		t.Errorf("the failing address has got %d requests, want 1", failures.Load())
	}
}

// Only the registry's own answer about an id may blame a record.
func TestFailuresOfAccess(t *testing.T) {
	elsewhere := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") })
	for want, handle := range map[string]http.HandlerFunc{
		"unavailable: ":    respond(500, `{"error_code":50001,"message":"store"}`),
		"status 429":       respond(429, ""),
		"the login fails":  respond(401, `{"error_code":401}`),
		"add an ACL":       respond(403, `{"error_code":40301}`),
		"status 404":       respond(404, "<html>"),
		"no such path":     respond(404, `{"error_code":404,"message":"no such path"}`),
		"invalid char":     respond(200, "<html>"),
		"it has no schema": respond(200, "{}"),
		"status 307":       http.RedirectHandler(elsewhere, http.StatusTemporaryRedirect).ServeHTTP,
		"more than": func(w http.ResponseWriter, _ *http.Request) {
			for block, err := make([]byte, 1<<20), error(nil); err == nil; {
				_, err = w.Write(block)
			}
		},
	} {
		err := fetch(t, strings.Replace(serve(t, handle), "//", "//ann:secret!@", 1), properties{"schema.registry.http.read.timeout.ms": "60000"})
		wantError(t, err, want)
		if _, ok := errors.AsType[*AccessError](err); !ok {
			t.Errorf("%v is no AccessError", err)
		}
	}
	silent := serve(t, func(_ http.ResponseWriter, q *http.Request) { <-q.Context().Done() })
	wantError(t, fetch(t, silent, properties{"schema.registry.http.read.timeout.ms": "20"}), "no answer within 20ms")
	if err := fetch(t, serve(t, respond(404, `{"error_code":40403}`)), nil); !errors.Is(err, ErrUnknownID) {
		t.Errorf("an unknown id gives %v", err)
	}
}

func TestEndlessReferences(t *testing.T) {
	var requests atomic.Int32
	padding := strings.Repeat(" ", 1<<20)
	address := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"schema":"%s","references":[{"name":"n%d","subject":"s","version":1}]}`, padding, requests.Add(1))
	})
	wantError(t, fetch(t, address, nil), "references have more than")
	cycle := serve(t, respond(200, `{"schema":"\"string\"","references":[{"name":"n","subject":"s","version":1}]}`))
	wantError(t, fetch(t, cycle, nil), "")
}

func TestLogins(t *testing.T) {
	issuer := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"access_token":"issued"}`)
	})
	var got atomic.Value
	address := serve(t, func(w http.ResponseWriter, q *http.Request) {
		got.Store(q.Header.Get("Authorization") + q.Header.Get("target-sr-cluster"))
		if user, password, ok := q.BasicAuth(); ok {
			got.Store(user + ":" + password)
		}
		io.WriteString(w, stringSchema)
	})
	const user, source = "basic.auth.user.info", "basic.auth.credentials.source"
	for _, c := range []struct {
		given      properties
		want, fail string
	}{
		{given: nil},
		{given: properties{user: "ann:a:b", source: "USER_INFO"}, want: "ann:a:b"},
		{given: properties{user: "ann:a", "schema.registry." + user: "bob:b"}, want: "bob:b"},
		{given: properties{"bearer.auth.token": "t", "bearer.auth.logical.cluster": "/c"}, want: "Bearer t/c"},
		{given: properties{"bearer.auth.issuer.endpoint.url": issuer, "bearer.auth.client.id": "i", "bearer.auth.client.secret": "s"},
			want: "Bearer issued"},
		{given: properties{"sasl.username": "ann", "sasl.password": "a", "bootstrap.servers": "localhost:1"}, want: "ann:a"},
		{given: properties{"sasl.username": "ann", "sasl.password": "a", "bootstrap.servers": "broker.example:1"}},
		{given: properties{"sasl.username": "ann", "sasl.password": "a", source: "SASL_INHERIT"}, want: "ann:a"},
		{given: properties{user: "secret!"}, fail: "USER:PASSWORD"},
		{given: properties{user: "a:b", "bearer.auth.token": "t"}, fail: "both"},
		{given: properties{source: "CUSTOM"}, fail: "not supported"},
		{given: properties{"bearer.auth.credentials.source": "OAUTHBEARER"}, fail: "bearer.auth.client.id"},
		{given: properties{"schema.registry.ssl.ca.location": "ca.pem"}, fail: "write https://"},
		{given: properties{"schema.registry.ssl.crl.location": "crl"}, fail: "schema.registry.ssl.crl.location is not supported"},
	} {
		got.Store("")
		wantError(t, fetch(t, address, c.given), c.fail)
		if got.Load() != c.want {
			t.Errorf("with %v the registry has got %q, want %q", c.given, got.Load(), c.want)
		}
	}
	_, err := Open(Config{URL: "http://ann:secret!/x@host", NoFile: true})
	wantError(t, err, "is no URL")
}

func TestInheritedLogins(t *testing.T) {
	for _, c := range []struct {
		protocol, mechanism, address string
		want                         bool
	}{
		{"SASL_SSL", "PLAIN", "https://Broker.example", true},
		{"SASL_SSL", "PLAIN", "https://other.example", false},
		{"SASL_SSL", "PLAIN", "http://broker.example", false},
		{"SASL_PLAINTEXT", "SCRAM-SHA-256", "http://broker.example", false},
		{"SASL_PLAINTEXT", "SCRAM-SHA-256", "http://127.0.0.1", false},
	} {
		s := settings{kafka: properties{"security.protocol": c.protocol, "sasl.mechanism": c.mechanism,
			"bootstrap.servers": "X://broker.example:1"}}
		if u, _ := url.Parse(c.address); s.mayInherit(u) != c.want {
			t.Errorf("%+v: the opposite holds", c)
		}
	}
}

func TestTrust(t *testing.T) {
	server := httptest.NewUnstartedServer(respond(200, stringSchema))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	authority := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	bare := strings.TrimPrefix(server.URL, "https://")
	wantError(t, fetch(t, server.URL, nil), "schema.registry.ssl.truststore.location")
	wantError(t, fetch(t, bare, properties{"schema.registry.ssl.ca.pem": authority}), "")
	wantError(t, fetch(t, bare, properties{"ssl.ca.pem": authority, "bootstrap.servers": "localhost:1"}), "")
	wantError(t, fetch(t, server.URL, properties{"schema.registry.ssl.ca.location": "missing"}), "schema.registry.ssl.ca.location")
	wantError(t, fetch(t, bare, nil), "check the URL and its scheme")
	wantError(t, fetch(t, strings.Replace(serve(t, respond(200, "")), "http", "https", 1), nil), "write http://")

	waived := properties{"security.protocol": "SSL", "enable.ssl.certificate.verification": "false", "bootstrap.servers": "broker.example:1"}
	wantError(t, fetch(t, server.URL, waived), "unknown authority")
}

func TestPrecedenceOfAddresses(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("TROUPE_BOOTSTRAP", "")
	t.Setenv(Variable, "")
	check := func(config Config, want string) {
		t.Helper()
		if c, err := Open(config); err != nil || c.Address() != want {
			t.Errorf("%+v gives %+v, %v; want %s", config, c, err, want)
		}
	}
	if _, err := Open(Config{}); !errors.Is(err, ErrNoURL) {
		t.Errorf("without an address the error is %v", err)
	}
	check(Config{Fallback: "fallback"}, "http://fallback")
	os.WriteFile("client.properties", []byte("\ufeffschema.registry.url = http\\://file:1\r\n"), 0o600)
	check(Config{Fallback: "fallback"}, "http://file:1")
	t.Setenv(Variable, "variable:1")
	check(Config{}, "http://variable:1")
	check(Config{Kafka: "client.properties"}, "http://file:1")
	check(Config{Kafka: "client.properties", URL: "https://given"}, "https://given")
}
