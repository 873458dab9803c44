//go:build integration

package rest

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/crypto/bcrypt"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/client/link"
	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect/worker"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// statusFrom returns the status of a request that seems to come from an address. It uses no socket.
func (f *fixture) statusFrom(remote, user, password string) int {
	r, response := httptest.NewRequest("GET", f.URL()+"/connectors", nil), httptest.NewRecorder()
	r.RemoteAddr = remote + ":1234"
	r.SetBasicAuth(user, password)
	f.handle(response, r)
	return response.Code
}

func (f *fixture) expectFrom(t *testing.T, remote, user, password string, status int) {
	t.Helper()
	if got := f.statusFrom(remote, user, password); got != status {
		t.Errorf("%s:%s from %s: got %d, want %d", user, password, remote, got, status)
	}
}

func testOrigins(t *testing.T, f *fixture) {
	for _, line := range []string{"GET /connectors", "POST /connectors/a/restart", "OPTIONS /connectors"} {
		f.expect(t, line, 403, "other origins", "Origin", "http://site.example")
		f.expect(t, line, 403, "other origins", "Origin", "null")
		f.expect(t, line, 403, "other origins", "Sec-Fetch-Site", "same-site")
		f.expect(t, line, 403, "--rest-host", "Host", "site.example", "Origin", "http://site.example")
		f.expect(t, line, 403, "only loopback", "X-Forwarded-For", "192.0.2.1")
	}
	f.expect(t, "GET /connectors", 200, "", "Host", "LOCALHOST:1", "Sec-Fetch-Site", "none")
	f.expectFrom(t, "[::1]", "any", "thing", 200)
	f.expectFrom(t, "192.0.2.1", "", "", 403)
	open := serve(t, f.worker, Options{AllowAnonymous: true, Hosts: []string{"http://Connect:8083/, other"}})
	open.expectFrom(t, "192.0.2.1", "", "", 200)
	open.expect(t, "GET /connectors", 200, "", "Host", "connect:8083")
	open.expect(t, "GET /connectors", 403, "--rest-host", "Host", "site.example")
}

func testUsers(t *testing.T, f *fixture) {
	hash := strings.Replace(string(must(bcrypt.GenerateFromPassword([]byte("pä:ss"), bcrypt.MinCost))), "$2a$", "$2y$", 1)
	path := write(t, "users", "\ufeff# users\r\nada: sesame \r\n\r\nben=two words\r\neve:"+hash+"\r\n")
	f = serve(t, f.worker, Options{UsersFile: path})
	if challenge := f.expect(t, "GET /health", 401, "User cannot access").Get("WWW-Authenticate"); !strings.HasPrefix(challenge, "Basic ") {
		t.Errorf("the challenge is %q", challenge)
	}
	for login, status := range map[string]int{"ada:sesame": 200, "ben:two words": 200, "eve:pä:ss": 200, "eve:" + hash: 401, "ada:": 401,
		"ada:two words": 401, "nobody:": 401, "nobody:pä:ss": 401} {
		user, password, _ := strings.Cut(login, ":")
		f.expectFrom(t, "192.0.2.1", user, password, status)
	}
	err := f.client(t, client.Options{User: "ada", Password: "sesame"}).Pause(t.Context(), "no")
	log := f.logged()
	if !client.HasStatus(err, 404) || !strings.Contains(log, `"REST request" user=ada`) ||
		!strings.Contains(log, `login failed" user=nobody`) ||
		strings.Contains(log, "two words") {
		t.Errorf("got %v, and the log %s", err, log)
	}
	write(t, path, "ada: other")
	f.expectFrom(t, "192.0.2.1", "ada", "sesame", 401)
	f.expectFrom(t, "192.0.2.1", "ada", "other", 200)
	write(t, path, "ada: other\nben")
	f.expectFrom(t, "192.0.2.1", "ada", "other", 503)
}

func testGuesses(t *testing.T, f *fixture) {
	f = serve(t, f.worker, Options{UsersFile: write(t, "users", "ada: sesame\nben: sesame")})
	var requests sync.WaitGroup
	for range 3 * nameFailures {
		requests.Go(func() { f.expectFrom(t, "192.0.2.1", "ada", "sesame", 200) })
	}
	requests.Wait()
	guesses := 0
	for ; f.statusFrom("192.0.2.1", "ada", fmt.Sprint(guesses)) == 401 && guesses < 100; guesses++ {
	}
	if guesses < nameFailures || guesses > 3*nameFailures {
		t.Errorf("%d guesses were checked", guesses)
	}
	f.expectFrom(t, "192.0.2.1", "ben", "sesame", 200)
	f.expectFrom(t, "192.0.2.2", "ada", "sesame", 200)
	for guesses = 0; f.statusFrom("192.0.2.3", fmt.Sprint(guesses), "x") == 401 && guesses < 1000; guesses++ {
	}
	if guesses < addressFailures || guesses > 3*addressFailures {
		t.Errorf("%d names were checked", guesses)
	}
}

func testConnections(t *testing.T, f *fixture) {
	f = serve(t, f.worker, Options{})
	var last net.Conn
	for range connectionsMax/2 + 1 {
		last = must(net.Dial("tcp", f.Addr()))
		defer last.Close()
	}
	fmt.Fprint(last, "GET /connectors HTTP/1.0\r\nHost: localhost\r\n\r\n")
	if response, _ := io.ReadAll(last); len(response) > 0 {
		t.Errorf("a connection beyond the limit got %s", response)
	}
}

func newCertificate(t *testing.T, name string) (both tls.Certificate, certificate, key string) {
	both = testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
	certificatePEM, keyPEM := testcert.PEM(t, both)
	return both, string(certificatePEM), string(keyPEM)
}

func testTLS(t *testing.T, f *fixture) {
	first, firstCertificate, firstKey := newCertificate(t, "first")
	second, secondCertificate, secondKey := newCertificate(t, "second")
	ada, adaCertificate, _ := newCertificate(t, "ada")
	o := Options{CertFile: write(t, "cert", firstCertificate), KeyFile: write(t, "key", firstKey),
		ClientCAFile: write(t, "ca", adaCertificate)}
	f = serve(t, f.worker, o)
	works := func(trusted tls.Certificate, own ...tls.Certificate) bool {
		c := f.client(t, client.Options{TLS: &tls.Config{RootCAs: testcert.Pool(trusted), Certificates: own}})
		return client.HasStatus(c.Pause(t.Context(), "no"), 404)
	}
	if !works(first, ada) || works(first) || works(first, second) || !strings.Contains(f.logged(), `user="CN=ada"`) {
		t.Errorf("only the client with a trusted certificate must be served: %s", f.logged())
	}
	if write(t, o.CertFile, secondCertificate); !works(first, ada) {
		t.Error("half a renewal has ended the old certificate")
	}
	if write(t, o.KeyFile, secondKey); !works(second, ada) {
		t.Error("the new certificate is not used")
	}
	if write(t, o.ClientCAFile, ""); works(second, ada) {
		t.Error("a client is served without its authority")
	}
}

func TestRefusedOptions(t *testing.T) {
	t.Parallel()
	_, certificate, key := newCertificate(t, "worker")
	certificate, key = write(t, "cert", certificate), write(t, "key", key)
	users := func(content string) Options { return Options{UsersFile: write(t, "users", content)} }
	open := must(sdk.Connect(t.Context(), broker.Serve(t, nil)))
	defer open.Close()
	for message, o := range map[string]Options{
		"needs both":                {CertFile: certificate},
		"--rest-client-ca needs":    {ClientCAFile: certificate},
		"no certificate in PEM":     {CertFile: certificate, KeyFile: key, ClientCAFile: key},
		"--rest-cert and":           {CertFile: key, KeyFile: certificate},
		"contradicts":               {AllowAnonymous: true, UsersFile: key},
		"without wildcards":         {Hosts: []string{"*"}},
		"no such file":              {UsersFile: key + ".missing"},
		"has no user":               users("# nobody\n"),
		"line 2: the name or":       users("a: b\nsesame\n"),
		"line 1: this kind of hash": users("a:$apr1$sesame"),
		"references are not":        users("a: ${env:sesame}"),
		"hash is damaged":           users("a:$2y$05$sesame"),
		"UTF-16":                    users("\xff\xfea\x00"),
		"take no passwords":         {KafkaLogins: true, Client: open},
	} {
		o.Listen = "127.0.0.1:0"
		if _, err := Listen(t.Context(), o); err == nil || !strings.Contains(err.Error(), message) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("got %v, want %q", err, message)
		}
	}
}

func TestKafkaLogins(t *testing.T) {
	t.Parallel()
	own, certificate, key := newCertificate(t, "broker")
	address := broker.Serve(t, map[string]string{"listeners": "SASL_SSL://127.0.0.1:0",
		"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		"ssl.keystore.type":       "PEM", "ssl.keystore.location": write(t, "broker.pem", key+certificate),
		"authorizer.class.name": "acl", "super.users": "User:worker",
		"listener.name.sasl_ssl.plain.sasl.jaas.config": `PlainLoginModule required user_worker="w" user_reader="r" user_guest="g";`})
	kafka := must(sdk.Connect(t.Context(), address, kgo.SASL(newMechanism("PLAIN", "worker", "w")),
		kgo.DialTLSConfig(&tls.Config{RootCAs: testcert.Pool(own)})))
	t.Cleanup(func() { kafka.Close() })
	admin := kadm.NewClient(link.ClientOf(kafka).Kafka())
	must(admin.AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: "ada", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "a"}}))
	must(admin.CreateACLs(t.Context(),
		kadm.NewACLs().Clusters().Allow("User:ada").Operations(kadm.OpAlter).ResourcePatternType(kadm.ACLPatternLiteral)))
	must(admin.CreateACLs(t.Context(),
		kadm.NewACLs().Clusters().Allow("User:reader").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral)))
	w := must(worker.Start(t.Context(), worker.Options{Client: kafka, Connectors: connectors(), Log: slog.New(slog.DiscardHandler)}))
	t.Cleanup(w.Close)
	f := serve(t, w, Options{KafkaLogins: true, Client: kafka, UsersFile: write(t, "users", "worker: listed")})
	c := f.client(t, client.Options{Timeout: time.Minute})
	for login, want := range map[string]string{"ada:a": "200 200", "reader:r": "200 403", "guest:g": "403 403", "ada:wrong": "401 401",
		":": "401 401", "worker:listed": "200 200", "worker:w": "401 401"} {
		user, password, _ := strings.Cut(login, ":")
		validation := 200
		if _, err := c.As(user, password).Validate(t.Context(), map[string]string{"connector.class": "Greeter"}); err != nil {
			validation = err.(*client.Error).Code
		}
		if got := fmt.Sprint(f.statusFrom("127.0.0.1", user, password), validation); got != want {
			t.Errorf("%s: got %s, want %s: %s", login, got, want, f.logged())
		}
	}
	path := write(t, "empty", "")
	empty := serve(t, w, Options{KafkaLogins: true, Client: kafka, UsersFile: path})
	empty.expectFrom(t, "127.0.0.1", "ada", "a", 200)
	empty.expectFrom(t, "127.0.0.1", "worker", "listed", 401)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	empty.expectFrom(t, "127.0.0.1", "ada", "a", 503)
	write(t, path, "")
	empty.expectFrom(t, "127.0.0.1", "ada", "a", 200)
	must(admin.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "ada", Mechanism: kadm.ScramSha256}}, nil))
	wait.Until(t, time.Minute, "the end of a deleted user's login", func() bool {
		return f.statusFrom("127.0.0.1", "ada", "a") == 401
	})
}
