package node

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/transport/testcert"
)

// openConnection is one connection to any port. It never connects again.
type openConnection struct {
	net.Conn
	in *bufio.Reader
}

func newOpenConnection(t *testing.T, address string, encryption *tls.Config) *openConnection {
	t.Helper()
	conn := must[net.Conn](t)(net.Dial("tcp", address))
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	if encryption != nil {
		c := tls.Client(conn, encryption)
		return &openConnection{c, bufio.NewReader(c)}
	}
	return &openConnection{conn, bufio.NewReader(conn)}
}

// kafka sends a request and reads its response.
func (c *openConnection) kafka(q kmsg.Request) (kmsg.Response, error) {
	if _, err := c.Write(new(kmsg.RequestFormatter).AppendRequest(nil, q, 1)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(c.in, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(c.in, body); err != nil {
		return nil, err
	}
	header := 4
	if q.IsFlexible() {
		header++
	}
	resp := q.ResponseKind()
	return resp, resp.ReadFrom(body[header:])
}

func (c *openConnection) logIn(t *testing.T, m sasl.Mechanism) *openConnection {
	t.Helper()
	must[kmsg.Response](t)(c.kafka(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: m.Name()}))
	session, next, err := m.Authenticate(t.Context(), "")
	for done := false; !done && err == nil; {
		resp := must[kmsg.Response](t)(c.kafka(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: next})).(*kmsg.SASLAuthenticateResponse)
		if resp.ErrorCode != 0 {
			t.Fatalf("login: %s", *resp.ErrorMessage)
		}
		done, next, err = session.Challenge(resp.SASLAuthBytes)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// use sends one request of a port's protocol. login is "user:password", or empty.
func (c *openConnection) use(port, login string) error {
	switch port {
	case "Kafka":
		_, err := c.kafka(&kmsg.MetadataRequest{})
		return err
	case "HTTP", "registry":
		fmt.Fprintf(c, "GET /varz HTTP/1.1\r\nHost: a\r\nAuthorization: Basic %s\r\n\r\n", base64.StdEncoding.EncodeToString([]byte(login)))
		resp, err := http.ReadResponse(c.in, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden {
			return errors.New(resp.Status)
		}
		return nil
	}
	fmt.Fprint(c, "PING\r\n")
	for {
		line, err := c.in.ReadString('\n')
		if err != nil || line == "PONG\r\n" {
			return err
		}
	}
}

// connectTo opens a connection to a port, and uses it once.
func connectTo(t *testing.T, n *Node, port, login string, encryption *tls.Config) (c *openConnection) {
	t.Helper()
	switch port {
	case "Kafka":
		c = newOpenConnection(t, n.Kafka(), encryption)
	case "HTTP":
		c = newOpenConnection(t, n.http.Address(), encryption)
	case "registry":
		c = newOpenConnection(t, n.Registry(), encryption)
	default:
		c = newOpenConnection(t, n.NATS(), nil)
		must[string](t)(c.in.ReadString('\n'))
		if encryption != nil {
			c.Conn = tls.Client(c.Conn, encryption)
			c.in.Reset(c.Conn)
		}
		user, password, _ := strings.Cut(login, ":")
		fmt.Fprintf(c, "CONNECT {\"verbose\":false,\"user\":%q,\"pass\":%q}\r\n", user, password)
	}
	if err := c.use(port, login); err != nil {
		t.Fatalf("%s before the revocation: %v", port, err)
	}
	return c
}

func (c *openConnection) awaitRefusal(t *testing.T, port, login string) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); c.use(port, login) == nil; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s still serves the connection", port)
		}
	}
}

func startWithAllPorts(t *testing.T, protocol string, more ...string) *Node {
	t.Helper()
	more = append(more, "listeners="+protocol+"://127.0.0.1:0", "nats.listener=127.0.0.1:0", "http.listener=127.0.0.1:0",
		"nats.security.protocol="+protocol, "http.security.protocol="+protocol, "registry.listener=127.0.0.1:0")
	n := must[*Node](t)(Start(configured(t, t.TempDir(), more...), io.Discard))
	t.Cleanup(func() { n.Close() })
	return n
}

func overwrite(t *testing.T, file string, content []byte) {
	t.Helper()
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestRevokedCertificates checks each way to revoke a certificate on each port.
func TestRevokedCertificates(t *testing.T) {
	long.Skip(t)
	const short = 5 * time.Second
	for _, way := range []string{"expired", "authority removed", "authority removed and key store broken", "session ended"} {
		t.Run(way, func(t *testing.T) {
			dir := t.TempDir()
			store, _ := keyStore(t, dir, time.Hour)
			bob := testcert.Sign(t, x509.Certificate{Subject: pkix.Name{CommonName: "bob"}})
			onlyBob, _ := testcert.PEM(t, bob)
			trust := inFile(t, "trust.pem", string(onlyBob))
			settings := []string{"ssl.keystore.location=" + store, "ssl.truststore.location=" + trust, "ssl.client.auth=required"}
			if way == "session ended" {
				settings = append(settings, "connections.max.reauth.ms=3000", "listener.name.ssl.connections.max.reauth.ms=2500")
			}
			n := startWithAllPorts(t, "SSL", settings...)
			renew := func() {
				for _, r := range n.renewables() {
					n.renewOnce(r, time.Now())
				}
			}
			template := x509.Certificate{Subject: pkix.Name{CommonName: "anna"}}
			if way == "expired" {
				template.NotAfter = time.Now().Add(short)
			}
			anna := testcert.Sign(t, template)
			annas, _ := testcert.PEM(t, anna)
			overwrite(t, trust, append(annas, onlyBob...))
			renew()
			as := func(c tls.Certificate) *tls.Config {
				return &tls.Config{Certificates: []tls.Certificate{c}, InsecureSkipVerify: true}
			}
			revoked, kept := map[string]*openConnection{}, map[string]*openConnection{}
			for _, port := range []string{"Kafka", "NATS", "HTTP", "registry"} {
				revoked[port] = connectTo(t, n, port, "", as(anna))
				kept[port] = connectTo(t, n, port, "", as(bob))
			}
			keyStore(t, dir, 2*time.Hour) // an ordinary renewal
			if strings.HasSuffix(way, "broken") {
				overwrite(t, store, []byte("nonsense"))
			}
			if strings.HasPrefix(way, "authority removed") {
				overwrite(t, trust, onlyBob)
			}
			renew()
			for _, port := range []string{"NATS", "HTTP", "registry", "Kafka"} {
				hasSession := way == "session ended" && port != "Kafka"
				if hasSession || way != "session ended" {
					revoked[port].awaitRefusal(t, port, "")
				}
				if err := kept[port].use(port, ""); err != nil && !hasSession {
					t.Errorf("%s has disconnected a valid certificate: %v", port, err)
				}
			}
		})
	}
}

// TestRevokedLogins checks each way to revoke a password or token on each port that takes it.
func TestRevokedLogins(t *testing.T) {
	long.Skip(t)
	keys := inFile(t, "keys.json", string(jwks(map[string]*ecdsa.PrivateKey{"old": newKey(t)})))
	root := strings.Replace(scramAdmin, "admin", "root", 1)
	n := startWithAllPorts(t, "SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		"listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config="+root,
		"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config="+scramAdmin,
		"sasl.oauthbearer.jwks.endpoint.url=file://"+keys, "delegation.token.secret.key=shared",
		"authorizer.class.name=acl", "allow.everyone.if.no.acl.found=true", "deleted.user.disconnect.enable=false",
		"changed.password.disconnect.enable=false")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka()),
		kgo.SASL(scram.Auth{User: "root", Pass: "first"}.AsSha256Mechanism())))
	defer client.Close()
	alter := func(remove []kadm.DeleteSCRAM, set ...kadm.UpsertSCRAM) {
		if all, err := kadm.NewClient(client).AlterUserSCRAMs(ctx, remove, set); err != nil || all.Error() != nil {
			t.Fatal(err, all.Error())
		}
	}
	set := func(user, password string) {
		alter(nil, kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password})
	}
	remove := func(user string) { alter([]kadm.DeleteSCRAM{{User: user, Mechanism: kadm.ScramSha512}}) }
	// check logs in, revokes, and expects every way to further access to be refused.
	check := func(way string, m sasl.Mechanism, revoke func()) {
		password := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: "x", Mechanism: 1, Iterations: 4096,
			Salt: []byte("s"), SaltedPassword: []byte("p")}
		rule := kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t", Principal: "User:x", Host: "*",
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow}
		open := map[kmsg.Request]*openConnection{}
		for _, q := range []kmsg.Request{
			&kmsg.CreateDelegationTokenRequest{Version: 1}, &kmsg.RenewDelegationTokenRequest{Version: 1},
			&kmsg.ExpireDelegationTokenRequest{Version: 1}, &kmsg.DescribeDelegationTokenRequest{Version: 1},
			&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{password}},
			&kmsg.CreateACLsRequest{Version: 1, Creations: []kmsg.CreateACLsRequestCreation{rule}},
		} {
			open[q] = newOpenConnection(t, n.Kafka(), nil).logIn(t, m)
		}
		revoke()
		for q, c := range open {
			got := fmt.Sprintf("%+v", must[kmsg.Response](t)(c.kafka(q)))
			if !strings.Contains(got, fmt.Sprint("ErrorCode:", int(message.DelegationTokenRequestNotAllowed))) &&
				!strings.Contains(got, fmt.Sprint("ErrorCode:", int(message.ClusterAuthorizationFailed))) {
				t.Errorf("%s, %T: %s", way, q, got)
			}
		}
	}
	for way, revoke := range map[string]func(){
		"deleted":      func() { remove("anna") },
		"new password": func() { set("anna", "other") },
		"added again": func() {
			remove("anna")
			set("anna", "other")
		},
	} {
		set("anna", "secret")
		others := map[string]*openConnection{}
		for _, port := range []string{"NATS", "HTTP", "registry"} {
			others[port] = connectTo(t, n, port, "anna:secret", nil)
		}
		check(way, scram.Auth{User: "anna", Pass: "secret"}.AsSha512Mechanism(), revoke)
		for port, c := range others {
			c.awaitRefusal(t, port, "anna:secret")
		}
	}
	check("first administrator replaced", scram.Auth{User: "admin", Pass: "first"}.AsSha512Mechanism(), func() { set("admin", "second") })

	token := must[*kmsg.CreateDelegationTokenResponse](t)(kmsg.NewPtrCreateDelegationTokenRequest().RequestWith(ctx, client))
	byToken := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	check("delegation token ended", byToken.AsSha512Mechanism(), func() { remove("root") })

	key := newKey(t) // the node has not read it at the first login
	overwrite(t, keys, jwks(map[string]*ecdsa.PrivateKey{"new": key}))
	signer := must[jose.Signer](t)(jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: "new"}}, nil))
	signed := must[string](t)(jwt.Signed(signer).Claims(jwt.Claims{Subject: "carl",
		Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}).Serialize())
	check("signing key withdrawn", oauth.Auth{Token: signed}.AsMechanism(), func() {
		overwrite(t, keys, []byte(`{"keys":[]}`))
		if err := n.config.Listeners[0].keys.load(ctx); !errors.Is(err, errNoKeys) {
			t.Fatal(err)
		}
	})

	// A client replaces its own password with one request for each mechanism.
	own := newOpenConnection(t, n.Kafka(), nil).logIn(t, scram.Auth{User: "root", Pass: "first"}.AsSha256Mechanism())
	for _, mechanism := range []int8{1, 2, 1} {
		change := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: "root", Mechanism: mechanism, Iterations: 4096,
			Salt: []byte("s"), SaltedPassword: []byte("p")}
		resp := must[kmsg.Response](t)(own.kafka(&kmsg.AlterUserSCRAMCredentialsRequest{
			Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{change}}))
		if result := resp.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0]; result.ErrorCode != 0 {
			t.Errorf("its own password: %+v", result)
		}
	}
}

// TestAuthoritiesOfNodesAreRenewedAlone checks that a broken key does not block new authorities.
func TestAuthoritiesOfNodesAreRenewedAlone(t *testing.T) {
	own, key := testcert.PEM(t, testcert.Sign(t, x509.Certificate{}))
	other, _ := testcert.PEM(t, testcert.Sign(t, x509.Certificate{}))
	c := must[*Credentials](t)(readCredentials([...]string{inFile(t, "own", string(own)), inFile(t, "key", string(key)),
		inFile(t, "all", string(own)+string(other))}, ""))
	before := c.Config()
	overwrite(t, c.files[1], []byte("nonsense"))
	overwrite(t, c.files[2], own)
	if changed, err := c.renew(time.Now()); !changed || err == nil || c.Config().ClientCAs.Equal(before.ClientCAs) {
		t.Errorf("changed: %t, %v", changed, err)
	}
}
