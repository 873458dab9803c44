package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// Addresses of browsers. Nothing connects to them.
var (
	allowedBrowser = netip.MustParseAddrPort("192.0.2.1:1000")
	otherBrowser   = netip.MustParseAddrPort("192.0.2.2:1000")
)

var consoleUsers = []string{"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
	"sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256",
	"sasl.jaas.config=" + scramAdmin, "authorizer.class.name=acl", "super.users=User:admin", "connection.failed.authentication.delay.ms=0"}

func startConsolePort(t *testing.T, settings ...string) *ConsolePort {
	t.Helper()
	n := must[*Node](t)(Start(configured(t, t.TempDir(), settings...), io.Discard))
	t.Cleanup(func() { n.Close() })
	return n.newConsolePort()
}

func consoleRequest() *http.Request { return httptest.NewRequest(http.MethodGet, "/", nil) }

func consoleLogIn(t *testing.T, p *ConsolePort, user, password string) (login *ConsoleLogin) {
	t.Helper()
	wait.Until(t, time.Minute, "the login of "+user, func() bool {
		login = p.CheckPassword(consoleRequest(), user, password)
		return login != nil
	})
	return login
}

func consoleClient(t *testing.T, login *ConsoleLogin, from netip.AddrPort) *kgo.Client {
	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(login.Seed()), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) {
			return login.DialKafka(ctx, from, address)
		})))
	t.Cleanup(client.Close)
	return client
}

func setPassword(t *testing.T, admin *kadm.Client, user, password string, mechanism kadm.ScramMechanism) {
	t.Helper()
	all, err := admin.AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: user, Password: password, Mechanism: mechanism, Iterations: 4096}})
	if err := errors.Join(err, all.Error()); err != nil {
		t.Fatal(err)
	}
}

// addUserOfOneAddress adds ann, who has rights only at allowedBrowser.
func addUserOfOneAddress(t *testing.T, p *ConsolePort) (admin *kadm.Client, ann *ConsoleLogin) {
	t.Helper()
	admin = kadm.NewClient(consoleClient(t, consoleLogIn(t, p, "admin", "first"), otherBrowser))
	must[kadm.CreateACLsResults](t)(admin.CreateACLs(t.Context(), kadm.NewACLs().Clusters().Topics("*").Allow("User:ann").
		AllowHosts(allowedBrowser.Addr().String()).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)))
	setPassword(t, admin, "ann", "secret", kadm.ScramSha512)
	return admin, consoleLogIn(t, p, "ann", "secret")
}

// describeDisks sends a request that needs a right on the cluster to one node.
func describeDisks(t *testing.T, client *kgo.Client, node int) error {
	r, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(t.Context(), client.Broker(node))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(r.ErrorCode)
}

func TestTheConsoleReachesAllNodesWhateverTheyAdvertise(t *testing.T) {
	r, secure := newTrio(t), certificates(t)
	settings := founding(r)
	for i, host := range map[int]string{1: "same", 2: "same", 3: "third"} {
		settings[i] = slices.Concat(settings[i], consoleUsers, secure,
			[]string{"advertised.listeners=PLAINTEXT://" + host + ".invalid:9092"})
	}
	nodes, failed := r.start(settings)
	defer r.stop(nodes)
	if err := errors.Join(failed[1], failed[2], failed[3]); err != nil {
		t.Fatal(err)
	}
	imageOf(t, nodes[1], 3)
	admin, ann := addUserOfOneAddress(t, nodes[1].newConsolePort())
	allowed, other := consoleClient(t, ann, allowedBrowser), consoleClient(t, ann, otherBrowser)
	for node := 1; node <= 3; node++ {
		wait.Until(t, time.Minute, fmt.Sprint("rights at node ", node), func() bool {
			return describeDisks(t, allowed, node) == nil
		})
		if err := describeDisks(t, other, node); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("node %d answers another address with %v", node, err)
		}
	}
	brokers := must[kadm.BrokerDetails](t)(admin.ListBrokers(t.Context()))
	if len(brokers) != 3 || brokers[0].Host == brokers[1].Host || brokers[2].Host != "third.invalid" {
		t.Errorf("the brokers are %+v", brokers)
	}
	if _, err := ann.DialKafka(t.Context(), allowedBrowser, nodes[2].Kafka()); err == nil || !strings.Contains(err.Error(), "no node has") {
		t.Errorf("an address that no response has named gives %v", err)
	}

	for _, node := range []int{3, 2} { // the second takes the majority with it
		nodes[node].Close()
		delete(nodes, node)
		if err := describeDisks(t, allowed, node); err == nil {
			t.Errorf("node %d answers after its end", node)
		}
		if err := describeDisks(t, consoleClient(t, ann, allowedBrowser), 1); err != nil {
			t.Errorf("without node %d: %v", node, err)
		}
	}
}

// pipeTo hands a connection to a NATS client.
type pipeTo struct{ net.Conn }

func (p pipeTo) InProcessConn() (net.Conn, error) { return p.Conn, nil }

func TestTheConsoleHasAUsersRightsAtTheOtherPorts(t *testing.T) {
	store, _ := keyStore(t, t.TempDir(), time.Hour)
	p := startConsolePort(t, append([]string{"registry.listener=127.0.0.1:0", "nats.listener=127.0.0.1:0",
		"nats.security.protocol=SASL_SSL",
		"nats.private.inboxes=true", "ssl.keystore.type=PEM", "ssl.keystore.location=" + store}, consoleUsers...)...)
	admin, ann := addUserOfOneAddress(t, p)
	for from, isAllowed := range map[netip.AddrPort]bool{allowedBrowser: true, otherBrowser: false} {
		q := must[*http.Request](t)(http.NewRequest("POST", "http://registry/subjects/orders-value/versions",
			strings.NewReader(`{"schema":"\"int\""}`)))
		response := must[*http.Response](t)(must[http.RoundTripper](t)(ann.Registry(from)).RoundTrip(q))
		if response.StatusCode != map[bool]int{true: 200, false: 403}[isAllowed] {
			t.Errorf("the registry answers %v with %d", from, response.StatusCode)
		}
		conn := must[*nats.Conn](t)(nats.Connect("", nats.InProcessServer(pipeTo{must[net.Conn](t)(ann.DialNATS(from))}),
			nats.NoReconnect(),
			nats.CustomInboxPrefix(ann.InboxPrefix()), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
		if isAllowed {
			m := must[*nats.Msg](t)(conn.Request("$JS.API.STREAM.CREATE.shop", []byte(`{"name":"shop"}`), time.Minute))
			if strings.Contains(string(m.Data), `"error"`) {
				t.Errorf("no stream is created: %s", m.Data)
			}
		} else {
			conn.Publish("shop", nil)
			wait.Until(t, time.Minute, "a refusal", func() bool {
				return errors.Is(conn.LastError(), nats.ErrPermissionViolation)
			})
		}
		conn.Close()
	}

	// The user's own change takes two requests, and ends the login.
	own := kadm.NewClient(consoleClient(t, ann, allowedBrowser))
	setPassword(t, own, "ann", "second", kadm.ScramSha512)
	setPassword(t, own, "ann", "second", kadm.ScramSha256)
	wait.Until(t, time.Minute, "the end of the login", func() bool { return !ann.IsValid() })
	_, kafkaErr := ann.DialKafka(t.Context(), allowedBrowser, ann.Seed())
	_, natsErr := ann.DialNATS(allowedBrowser)
	if _, err := ann.Registry(allowedBrowser); err == nil || kafkaErr == nil || natsErr == nil {
		t.Errorf("a login that has ended gets connections: %v, %v, %v", err, kafkaErr, natsErr)
	}

	// A connection that is still open cannot undo a revocation.
	ann = consoleLogIn(t, p, "ann", "second")
	own = kadm.NewClient(consoleClient(t, ann, allowedBrowser))
	setPassword(t, own, "bob", "secret", kadm.ScramSha512)
	setPassword(t, admin, "ann", "third", kadm.ScramSha512)
	all, err := own.AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: "ann", Password: "mine", Mechanism: kadm.ScramSha512, Iterations: 4096}})
	if err == nil && all.Error() == nil {
		t.Error("a revoked login has set a password")
	}
}

func TestTheConsoleOpensNothingThatWasClosed(t *testing.T) {
	store, _ := keyStore(t, t.TempDir(), time.Hour)
	users := []string{"sasl.enabled.mechanisms=SCRAM-SHA-512", "ssl.keystore.type=PEM", "ssl.keystore.location=" + store}
	for _, c := range []struct{ listeners, http, want string }{
		{"PLAINTEXT://:9092", "PLAINTEXT", "false []"},
		{"PLAINTEXT://:9092", "SSL", "false []"},
		{"SASL_SSL://:9092", "PLAINTEXT", "false [SASL_SSL]"},
		{"SASL_SSL://:9092", "SSL", "true [SASL_SSL]"},
		{"SASL_SSL://:9092", "SASL_SSL", "true [SASL_SSL]"},
		{"SASL_SSL://localhost:9092", "SSL", "false [SASL_SSL]"},
		{"SASL_PLAINTEXT://localhost:9092,SASL_SSL://:9093", "SSL", "true [SASL_SSL]"},
		{"PLAINTEXT://localhost:9092", "SASL_SSL", "false [HTTP]"},
		{"PLAINTEXT://:9092", "SASL_SSL", "true [HTTP]"},
	} {
		config := configured(t, t.TempDir(),
			append(users, "listeners="+c.listeners, "http.listener=:9644", "http.security.protocol="+c.http)...)
		var names []string
		for _, one := range config.consoleModels() {
			names = append(names, one.Name)
		}
		if got := fmt.Sprint(config.consoleIsPublic(), names); got != c.want {
			t.Errorf("%s with %s: public and models are %s, want %s", c.listeners, c.http, got, c.want)
		}
	}

	p := startConsolePort(t, "sasl.enabled.mechanisms=SCRAM-SHA-512", "registry.listener=127.0.0.1:0", "nats.listener=127.0.0.1:0",
		"registry.security.protocol=SASL_PLAINTEXT", "nats.security.protocol=SASL_PLAINTEXT")
	anybody := must[*ConsoleLogin](t)(p.Identify(consoleRequest()))
	_, natsErr := anybody.DialNATS(allowedBrowser)
	if _, err := anybody.Registry(allowedBrowser); !needs(err, "a login") || !needs(natsErr, "a login") {
		t.Errorf("without a login, the registry gives %v and NATS %v", err, natsErr)
	}
}

func TestTheConsoleAsksForTheCertificatesOfAListener(t *testing.T) {
	store, _ := keyStore(t, t.TempDir(), time.Hour)
	sign := func() tls.Certificate {
		return testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: "ann"}, IsCA: true, BasicConstraintsValid: true})
	}
	trusted, other := sign(), sign()
	authority, _ := testcert.PEM(t, trusted)
	// The HTTP port may trust more authorities than the listener does.
	with := func(c tls.Certificate) *http.Request {
		r, chain := consoleRequest(), []*x509.Certificate{c.Leaf}
		r.TLS = &tls.ConnectionState{PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain}}
		return r
	}
	common := []string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + store, "ssl.truststore.type=PEM",
		"ssl.truststore.location=" + inFile(t, "ca.pem", string(authority)), "connection.failed.authentication.delay.ms=0",
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.jaas.config=" + scramAdmin, "http.security.protocol=SASL_SSL"}

	p := startConsolePort(t, append(common, "listeners=SSL://127.0.0.1:0", "listener.name.ssl.ssl.client.auth=required")...)
	ann := must[*ConsoleLogin](t)(p.Identify(with(trusted)))
	if err := describeDisks(t, consoleClient(t, ann, otherBrowser), 1); err != nil || ann.Principal != "User:CN=ann" {
		t.Errorf("%s gets %v", ann.Principal, err)
	}
	for _, r := range []*http.Request{with(other), consoleRequest()} {
		if login, _ := p.Identify(r); login != nil || p.CheckPassword(r, "admin", "first") != nil {
			t.Error("another certificate, or the password of the HTTP port, gets in")
		}
	}

	p = startConsolePort(t, append(common, "listeners=SASL_SSL://127.0.0.1:0", "listener.name.sasl_ssl.ssl.client.auth=required")...)
	if login, _ := p.Identify(with(trusted)); login != nil || p.CheckPassword(with(other), "admin", "first") != nil {
		t.Error("one of two proofs gets in")
	}
	if p.CheckPassword(with(trusted), "admin", "first") == nil {
		t.Error("both proofs are refused")
	}
}

func TestTheConsoleTakesTokens(t *testing.T) {
	key := newKey(t)
	keys := inFile(t, "keys.json", string(jwks(map[string]*ecdsa.PrivateKey{"a": key})))
	p := startConsolePort(t, "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url=file://"+keys, "connection.failed.authentication.delay.ms=0", "registry.listener=127.0.0.1:0",
		"nats.listener=127.0.0.1:0", "nats.security.protocol=SASL_PLAINTEXT", "listener.name.nats.sasl.enabled.mechanisms=SCRAM-SHA-512")
	signer := must[jose.Signer](t)(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "a"}}, nil))
	identify := func(valid time.Duration) (*ConsoleLogin, error) {
		r, claims := consoleRequest(), jwt.Claims{Subject: "ann", Expiry: jwt.NewNumericDate(time.Now().Add(valid))}
		r.Header.Set("Authorization", "Bearer "+must[string](t)(jwt.Signed(signer).Claims(claims).Serialize()))
		return p.Identify(r)
	}
	if login, err := identify(-time.Hour); login != nil || err == nil || p.TakesPasswords() || !strings.Contains(p.Advice(), "Bearer") {
		t.Errorf("an old token gives %v, and the advice is %q", err, p.Advice())
	}
	ann := must[*ConsoleLogin](t)(identify(time.Hour))
	if ann.Principal != "User:ann" || !ann.IsValid() {
		t.Errorf("the token gives %+v", ann)
	}
	expectPorts(t, ann, allowedBrowser, "", "a password")
	overwrite(t, keys, []byte(`{"keys":[]}`))
	if err := p.node.config.Listeners[0].keys.load(t.Context()); !errors.Is(err, errNoKeys) || ann.IsValid() {
		t.Errorf("the login outlasts its key: %v", err)
	}
}
