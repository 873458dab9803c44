//go:build integration

package teams

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/net/websocket"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// entrance is one port with one kind of credential.
type entrance struct {
	port, credential string
	logIn            func(user string) session
}

// session reports whether a login is still served, on its connection or with its cookie.
type session func() bool

// TestABlockClosesEveryPortToEveryCredential blocks ann, who is a super user and matches an ACL for
// everybody. The log has the time that each port took.
func TestABlockClosesEveryPortToEveryCredential(t *testing.T) {
	t.Parallel()
	secured, certified := startWithLogins(t), startWithCertificates(t)
	for _, site := range []struct {
		troupe    func(line string, want ...string) string
		reached   []string
		entrances []entrance
	}{
		{secured.troupe, []string{"User:ann ", "User:" + idOf("ann"), "NATS", "CONSOLE", "console with SSO",
			"Connect worker", "delegation token"}, secured.entrances()},
		{certified.troupe, []string{"User:CN=ann,O=shop", "NATS"}, certified.entrances()},
	} {
		open := map[string][]session{}
		for _, user := range []string{"ann", "bob"} {
			for _, e := range site.entrances {
				s := e.logIn(user)
				if !s() {
					t.Fatalf("%s with %s refuses %s before the block", e.port, e.credential, user)
				}
				open[user] = append(open[user], s)
			}
		}
		began := time.Now()
		site.troupe("user block ann", append(site.reached, "!bob", "!warning")...)
		var all sync.WaitGroup
		for i, e := range site.entrances {
			all.Go(func() { expectShutOut(t, e, open["ann"][i], began) })
		}
		all.Wait()
		site.troupe("user unblock ann")
		for i, e := range site.entrances {
			if !open["bob"][i]() {
				t.Errorf("%s with %s has ended the session of bob", e.port, e.credential)
			}
			wait.Until(t, patience, e.port+" takes "+e.credential+" again", func() bool { return e.logIn("ann")() })
		}
	}
}

func expectShutOut(t *testing.T, e entrance, open session, since time.Time) {
	for open() {
		if time.Since(since) > patience {
			t.Errorf("%s with %s still serves the open session", e.port, e.credential)
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
	t.Logf("%.2f s: %s with %s", time.Since(since).Seconds(), e.port, e.credential)
	if e.logIn("ann")() {
		t.Errorf("%s with %s accepts a new login", e.port, e.credential)
	}
}

// idOf returns the subject in a person's tokens.
func idOf(user string) string { return fmt.Sprintf("%x-5a47", user) }

func (n *node) tokenOf(user string) string { return n.Sign(claimsOf(user)) }

func claimsOf(user string) map[string]any {
	return map[string]any{"sub": idOf(user), "preferred_username": user, "email": user + "@example.com",
		"email_verified": true, "groups": []string{"staff"}, "exp": time.Now().Add(time.Hour).Unix()}
}

// otherPorts are the addresses of a node besides that for Kafka clients.
type otherPorts struct{ nats, webSocket, registry string }

func findOtherPorts(t *testing.T) (otherPorts, []string) {
	free, err := freeport.Find(3)
	must(t, err)
	return otherPorts{free[0], free[1], free[2]}, []string{"nats.listener=" + free[0],
		"nats.websocket.listener=" + free[1], "nats.websocket.origins=*", "registry.listener=" + free[2]}
}

// loginSite is a node that takes passwords and tokens, with the programs that stand before it.
type loginSite struct {
	*node
	ports otherPorts
}

func startWithLogins(t *testing.T) loginSite {
	ports, settings := findOtherPorts(t)
	n := start(t, append(settings, "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN,OAUTHBEARER",
		"listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "+
			fmt.Sprintf(`required user_ann=%q user_bob=%[1]q;`, password),
		"listener.name.http.sasl.enabled.mechanisms=SCRAM-SHA-512", "http.security.protocol=SASL_PLAINTEXT",
		"delegation.token.secret.key=a-secret-of-the-test", "super.users=User:root;User:ann;User:bob")...)
	n.setPassword("ann", password)
	n.setPassword("bob", password)
	n.createTopics("orders")
	for _, rights := range []*kadm.ACLBuilder{kadm.NewACLs().Topics("*"), kadm.NewACLs().Clusters()} {
		_, err := kadm.NewClient(n.root).CreateACLs(t.Context(),
			rights.ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll).Allow("User:*"))
		must(t, err)
	}
	return loginSite{n, ports}
}

func (s loginSite) entrances() []entrance {
	t, root := s.t, []string{"-b", s.Addr, "--user", "root", "--password-file", file(s.t, password)}
	proxy := launch(t, "proxy", "-b", s.Addr, "--listen", "127.0.0.1:0") + "/topics"
	alone := launch(t, "console", "-b", s.Addr, "--listen", "127.0.0.1:0")
	worker := func(group string, args ...string) string { return launchWorker(t, group, append(args, root...)) }
	byKafka := worker("by-kafka", "--rest-kafka-logins")
	byFile := worker("by-file", "--rest-users", file(t, "ann: "+password+"\nbob: "+password+"\n"))
	registry, own := "http://"+s.ports.registry+"/subjects", "http://"+s.HTTP
	basic := func(address string) func(string) session {
		return func(user string) session {
			return getter(newBrowser(nil), address, func(q *http.Request) { q.SetBasicAuth(user, password) })
		}
	}
	bearer := func(address string) func(string) session {
		return func(user string) session {
			header := "Bearer " + s.tokenOf(user)
			return getter(newBrowser(nil), address, func(q *http.Request) { q.Header.Set("Authorization", header) })
		}
	}
	kafka := func(mechanism func(user string) sasl.Mechanism) func(string) session {
		return func(user string) session { return s.dial().sessionBy(mechanism(user)) }
	}
	return []entrance{
		{"Kafka", "SCRAM", kafka(func(user string) sasl.Mechanism {
			return scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
		})},
		{"Kafka", "PLAIN", kafka(func(user string) sasl.Mechanism {
			return plain.Auth{User: user, Pass: password}.AsMechanism()
		})},
		{"Kafka", "an OAuth token", kafka(func(user string) sasl.Mechanism {
			return oauth.Auth{Token: s.tokenOf(user)}.AsMechanism()
		})},
		{"Kafka", "an own delegation token", kafka(s.delegationTokens(""))},
		{"Kafka", "a delegation token made for a service", kafka(s.delegationTokens("billing"))},
		{"NATS", "a password", func(user string) session { return natsSession(t, s.ports.nats, nil, user) }},
		{"WebSocket", "a password", func(user string) session { return wsSession(t, s.ports.webSocket, nil, user) }},
		{"the registry", "a password", basic(registry)},
		{"the registry", "an OAuth token", bearer(registry)},
		{"the metrics", "a password", basic(own + "/metrics")},
		{"the proxy", "a password", basic(proxy)},
		{"the proxy", "an OAuth token", bearer(proxy)},
		{"a worker", "a Kafka password", basic(byKafka)},
		{"a worker", "a password of its file", basic(byFile)},
		{"the node's console", "a password", formSession(own)},
		{"the node's console", "an OAuth token", bearer(own + "/topics")},
		{"a standalone console", "a password", formSession(alone)},
		{"a console with a service user", "single sign-on", s.signOn("", root...)},
		{"a console that logs in as the person", "single sign-on", s.signOn("kafka-login: person", "-b", s.Addr)},
	}
}

func launchWorker(t *testing.T, group string, args []string) string {
	return launch(t, append([]string{"connect", "worker", "--group", group, "--listen", "127.0.0.1:0"}, args...)...) +
		"/connectors"
}

// delegationTokens has ann and bob each create a token for an owner, or else for themselves.
func (s loginSite) delegationTokens(owner string) func(user string) sasl.Mechanism {
	logins := map[string]sasl.Mechanism{}
	for _, user := range []string{"ann", "bob"} {
		var q kadm.CreateDelegationToken
		if owner != "" {
			q.Owner = &kadm.Principal{Type: "User", Name: owner}
		}
		client := kadm.NewClient(s.NewClient(s.t, byPassword(user, password)))
		token, err := client.CreateDelegationToken(s.t.Context(), q)
		must(s.t, err)
		secret, _ := json.Marshal(token.HMAC) // in base64
		logins[user] = scram.Auth{User: token.TokenID, Pass: strings.Trim(string(secret), `"`), IsToken: true}.
			AsSha512Mechanism()
	}
	return func(user string) sasl.Mechanism { return logins[user] }
}

// signOn starts a console with single sign-on, and a provider that logs in whom the address names.
func (s loginSite) signOn(setting string, args ...string) func(string) session {
	free, err := freeport.Find(1)
	must(s.t, err)
	console := "http://" + free[0]
	config := fmt.Sprintf("url: %s\nroles: {viewer: {groups: [staff]}}\n%s\n"+
		"oidc: {issuer: %q, client-id: kafka, client-secret-file: %q}\n",
		console, setting, s.startProvider(), file(s.t, password))
	launch(s.t, append([]string{"console", "--listen", free[0], "--config", file(s.t, config)}, args...)...)
	return func(user string) session {
		browser := newBrowser(nil)
		browser.CheckRedirect = func(q *http.Request, _ []*http.Request) error {
			q.Header.Set("Account", user)
			return nil
		}
		getter(browser, console+"/oidc-login", nil)()
		return getter(browser, console+"/topics", nil)
	}
}

// startProvider returns the issuer of a provider whose codes are a nonce and a user.
func (s loginSite) startProvider() string {
	routes := http.NewServeMux()
	server := httptest.NewServer(routes)
	s.t.Cleanup(server.Close)
	respond := func(w http.ResponseWriter, value map[string]any) {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(value)
	}
	routes.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		respond(w, map[string]any{"issuer": server.URL, "authorization_endpoint": server.URL + "/authorize",
			"token_endpoint": server.URL + "/token", "jwks_uri": server.URL + "/keys",
			"id_token_signing_alg_values_supported": []string{"ES256"}})
	})
	routes.HandleFunc("/keys", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, strings.TrimPrefix(s.Keys, "file://"))
	})
	routes.HandleFunc("/authorize", func(w http.ResponseWriter, r *http.Request) {
		code := r.FormValue("nonce") + " " + r.Header.Get("Account")
		back := url.Values{"state": {r.FormValue("state")}, "code": {code}}
		http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+back.Encode(), http.StatusSeeOther)
	})
	routes.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		nonce, user, _ := strings.Cut(r.FormValue("code"), " ")
		claims := claimsOf(user)
		claims["iss"] = server.URL
		claims["aud"] = "kafka"
		claims["nonce"] = nonce
		respond(w, map[string]any{"id_token": s.Sign(claims), "access_token": s.tokenOf(user), "token_type": "Bearer",
			"expires_in": 3600, "refresh_token": r.FormValue("code")})
	})
	return server.URL
}

// certificateSite is a node without an authorizer, all of whose ports need a certificate.
type certificateSite struct {
	*broker.Broker
	t     *testing.T
	ports otherPorts
	// clients has the configuration of each user, and files the certificate and key of each.
	clients map[string]*tls.Config
	files   map[string]string
	// trust has all certificates.
	trust string
}

func startWithCertificates(t *testing.T) *certificateSite {
	s := &certificateSite{t: t, clients: map[string]*tls.Config{}, files: map[string]string{}}
	roots, trusted := x509.NewCertPool(), ""
	for _, name := range []string{"node", "root", "ann", "bob"} {
		c := testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: name, Organization: []string{"shop"}},
			IsCA: true, BasicConstraintsValid: true, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}})
		public, private := testcert.PEM(t, c)
		roots.AddCert(c.Leaf)
		trusted += string(public)
		s.clients[name] = &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{c}, ServerName: "127.0.0.1"}
		s.files[name] = file(t, string(private)+string(public))
	}
	s.trust = file(t, trusted)
	var settings []string
	s.ports, settings = findOtherPorts(t)
	s.Broker = broker.New(t, t.TempDir())
	for _, setting := range append(settings, "listener.security.protocol.map=PLAINTEXT:SSL", "ssl.client.auth=required",
		"ssl.keystore.type=PEM", "ssl.truststore.type=PEM", "ssl.keystore.location="+s.files["node"],
		"ssl.truststore.location="+s.trust, "http.security.protocol=SSL", "nats.security.protocol=SSL",
		"offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0") {
		s.Args = append(s.Args, "--set", setting)
	}
	s.Start()
	return s
}

func (s *certificateSite) asRoot() []string {
	return []string{"-b", s.Addr, "--ca", s.trust, "--cert", s.files["root"]}
}

func (s *certificateSite) troupe(line string, want ...string) string {
	out, err := broker.Command(s.t, append(strings.Fields(line), s.asRoot()...)...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %s", line, out)
	}
	expect(s.t, string(out), want...)
	return string(out)
}

func (s *certificateSite) entrances() []entrance {
	worker := launchWorker(s.t, "by-certificate", append(s.asRoot(), "--rest-cert", s.files["node"],
		"--rest-key", s.files["node"], "--rest-client-ca", s.trust))
	get := func(address string) func(string) session {
		return func(user string) session { return getter(newBrowser(s.clients[user]), address, nil) }
	}
	const kind = "a certificate"
	return []entrance{
		{"Kafka", kind, func(user string) session {
			return (&wire{s.t, tls.Client(connect(s.t, s.Addr), s.clients[user])}).isOpen
		}},
		{"NATS", kind, func(user string) session { return natsSession(s.t, s.ports.nats, s.clients[user], "") }},
		{"WebSocket", kind, func(user string) session {
			return wsSession(s.t, s.ports.webSocket, s.clients[user], "")
		}},
		{"the registry", kind, get("https://" + s.ports.registry + "/subjects")},
		{"the metrics", kind, get("https://" + s.HTTP + "/metrics")},
		{"the node's console", kind, get("https://" + s.HTTP + "/topics")},
		{"a worker", kind, get(worker)},
	}
}

func connect(t *testing.T, address string) net.Conn {
	conn, err := net.Dial("tcp", address)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

// sessionBy logs in on the connection.
func (w *wire) sessionBy(mechanism sasl.Mechanism) session {
	w.request(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()})
	exchange, next, err := mechanism.Authenticate(w.t.Context(), "")
	for done := false; !done && err == nil; {
		r := w.request(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: next}).(*kmsg.SASLAuthenticateResponse)
		if r.ErrorCode != 0 {
			break
		}
		done, next, err = exchange.Challenge(r.SASLAuthBytes)
	}
	return w.isOpen
}

func natsSession(t *testing.T, address string, encryption *tls.Config, user string) session {
	conn := connect(t, address)
	_, err := bufio.NewReader(conn).ReadString('\n') // INFO precedes TLS
	must(t, err)
	if encryption != nil {
		conn = tls.Client(conn, encryption)
	}
	return pinger(conn, user)
}

func wsSession(t *testing.T, address string, encryption *tls.Config, user string) session {
	conn := connect(t, address)
	if encryption != nil {
		conn = tls.Client(conn, encryption)
	}
	config, err := websocket.NewConfig("ws://"+address, "http://"+address)
	must(t, err)
	framed, err := websocket.NewClient(config, conn)
	must(t, err)
	return pinger(framed, user)
}

// pinger logs in as a NATS client, without a password if user is empty.
func pinger(conn net.Conn, user string) session {
	login := ""
	if user != "" {
		login = fmt.Sprintf(`,"user":%q,"pass":%q`, user, password)
	}
	fmt.Fprintf(conn, "CONNECT {\"verbose\":false%s}\r\n", login)
	lines := bufio.NewScanner(conn)
	return func() bool {
		io.WriteString(conn, "PING\r\n")
		for lines.Scan() && !strings.HasPrefix(lines.Text(), "-ERR") {
			if lines.Text() == "PONG" {
				return true
			}
		}
		return false
	}
}

// newBrowser returns a client that keeps its cookies and connections.
func newBrowser(encryption *tls.Config) *http.Client {
	jar, _ := cookiejar.New(nil)
	return &http.Client{Jar: jar, Timeout: patience, Transport: &http.Transport{TLSClientConfig: encryption}}
}

// getter returns a session that lasts until a GET is refused. An error of the server is no refusal.
func getter(client *http.Client, address string, prepare func(*http.Request)) session {
	return func() bool {
		for began := time.Now(); time.Since(began) < patience; time.Sleep(50 * time.Millisecond) {
			q, _ := http.NewRequest("GET", address, nil)
			if prepare != nil {
				prepare(q)
			}
			if r, err := client.Do(q); err == nil {
				io.Copy(io.Discard, r.Body)
				r.Body.Close()
				if r.StatusCode < http.StatusInternalServerError {
					return r.StatusCode == http.StatusOK
				}
			}
		}
		panic(address + " neither serves nor refuses")
	}
}

// formSession logs in at a console's form.
func formSession(console string) func(string) session {
	return func(user string) session {
		browser := newBrowser(nil)
		form := url.Values{"user": {user}, "password": {password}}
		if r, err := browser.PostForm(console+"/login", form); err == nil {
			r.Body.Close()
		}
		return getter(browser, console+"/topics", nil)
	}
}
