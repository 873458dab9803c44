package node

import (
	"crypto/ecdsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
)

// guardedNode has ACLs, the super user admin with its initial password, and the stored user anna.
type guardedNode struct {
	*Node
	t     *testing.T
	admin *kadm.Client
}

func startGuarded(t *testing.T, settings ...string) *guardedNode {
	settings = append([]string{"sasl.enabled.mechanisms=SCRAM-SHA-512", "authorizer.class.name=acl",
		"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=" + scramAdmin, "super.users=User:admin",
		"listener.name.nats.scram-sha-512.sasl.jaas.config=" + scramAdmin,
		"allow.everyone.if.no.acl.found=true"}, settings...)
	n := &guardedNode{Node: startWithAllPorts(t, "SASL_PLAINTEXT", settings...), t: t}
	n.admin = kadm.NewClient(n.client("admin", "first"))
	n.setPassword(n.admin, "anna", "secret")
	return n
}

func (n *guardedNode) client(user, password string) *kgo.Client {
	client := must[*kgo.Client](n.t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka()),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())))
	n.t.Cleanup(client.Close)
	return client
}

func (n *guardedNode) jetStream(user, password string) jetstream.JetStream {
	conn := must[*nats.Conn](n.t)(nats.Connect(n.NATS(), nats.UserInfo(user, password), nats.Timeout(20*time.Second)))
	n.t.Cleanup(conn.Close)
	return must[jetstream.JetStream](n.t)(jetstream.New(conn, jetstream.WithDefaultTimeout(20*time.Second)))
}

func (n *guardedNode) setPassword(by *kadm.Client, user, password string) {
	set := []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}}
	if all, err := by.AlterUserSCRAMs(n.t.Context(), nil, set); err != nil || all.Error() != nil {
		n.t.Fatal(err, all.Error())
	}
}

// denyAnna returns once the node has the rule.
func (n *guardedNode) denyAnna(op kadm.ACLOperation, name string) {
	rule := kadm.NewACLs().Deny("User:anna").DenyHosts("*").Topics(name).Operations(op).
		ResourcePatternType(kadm.ACLPatternLiteral)
	before := imageOf(n.t, n.Node, 1).ACLCount()
	must[kadm.CreateACLsResults](n.t)(n.admin.CreateACLs(n.t.Context(), rule))
	n.awaitImage(func(img *image.Image) bool { return img.ACLCount() > before })
}

func (n *guardedNode) awaitImage(done func(*image.Image) bool) {
	n.t.Helper()
	for end := time.Now().Add(20 * time.Second); !done(imageOf(n.t, n.Node, 1)); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			n.t.Fatal("the metadata does not change")
		}
	}
}

func TestAWithdrawnSigningKeyEndsItsConnections(t *testing.T) {
	all := map[string]*ecdsa.PrivateKey{"leaked": newKey(t), "kept": newKey(t)}
	keys := inFile(t, "keys.json", string(jwks(all)))
	n := startGuarded(t, "listener.name.sasl_plaintext.sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER",
		"listener.name.sasl_plaintext.sasl.oauthbearer.jwks.endpoint.url=file://"+keys)
	open := map[string]*openConnection{}
	for id, key := range all {
		signer := must[jose.Signer](t)(jose.NewSigner(
			jose.SigningKey{Algorithm: jose.ES256, Key: jose.JSONWebKey{Key: key, KeyID: id}}, nil))
		claims := jwt.Claims{Subject: "carl", Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}
		token := must[string](t)(jwt.Signed(signer).Claims(claims).Serialize())
		open[id] = newOpenConnection(t, n.Kafka(), nil).logIn(t, oauth.Auth{Token: token}.AsMechanism())
		if err := open[id].use("Kafka", ""); err != nil {
			t.Fatal(err)
		}
	}
	delete(all, "leaked")
	overwrite(t, keys, jwks(all))
	if err := n.config.Listeners[0].keys.load(t.Context()); err != nil {
		t.Fatal(err)
	}
	for id, c := range open {
		if err := c.use("Kafka", ""); (err == nil) != (id == "kept") {
			t.Errorf("a request with the %s key gives %v", id, err)
		}
	}
}

func TestAChangedPasswordEndsTheConnectionsOfItsTokens(t *testing.T) {
	n := startGuarded(t, "delegation.token.secret.key=shared")
	create := kmsg.NewPtrCreateDelegationTokenRequest()
	token := must[*kmsg.CreateDelegationTokenResponse](t)(create.RequestWith(t.Context(), n.client("anna", "secret")))
	byToken := scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
	open := newOpenConnection(t, n.Kafka(), nil).logIn(t, byToken.AsSha512Mechanism())
	n.setPassword(n.admin, "anna", "other")
	if open.use("Kafka", "") == nil {
		t.Error("the token is still served")
	}
}

func TestADeletedUserDoesNotGetItsInitialPasswordBack(t *testing.T) {
	n := startGuarded(t)
	n.setPassword(n.admin, "admin", "second")
	gone := []kadm.DeleteSCRAM{{User: "admin", Mechanism: kadm.ScramSha512}}
	results := must[kadm.AlteredUserSCRAMs](t)(n.admin.AlterUserSCRAMs(t.Context(), gone, nil))
	if got := results["admin"]; got.Err != nil || got.ErrMessage != "" {
		t.Errorf("the deletion: %+v", got)
	}
	if err := n.client("admin", "first").Ping(t.Context()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a Kafka client gets %v", err)
	}
	if conn, err := nats.Connect(n.NATS(), nats.UserInfo("admin", "first")); err == nil {
		conn.Close()
		t.Error("a NATS client logs in")
	}
}

func TestSchedulesRunWithTheRightsOfTheirAuthors(t *testing.T) {
	n := startGuarded(t)
	admin, anna := n.jetStream("admin", "first"), n.jetStream("anna", "secret")
	s := must[jetstream.Stream](t)(admin.CreateStream(t.Context(),
		jetstream.StreamConfig{Name: "s", Subjects: []string{"s.>"}, AllowMsgSchedules: true}))
	schedule := func(by jetstream.JetStream, name string) {
		must[*jetstream.PubAck](t)(by.PublishMsg(t.Context(), &nats.Msg{Subject: "s.plan." + name, Header: nats.Header{
			"Nats-Schedule": {"@every 1s"}, "Nats-Schedule-Target": {"s." + name},
			"Nats-Schedule-Author": {"User:admin"}}}))
	}
	schedule(anna, "nats")
	schedule(anna, "kept")
	producer := n.client("anna", "secret")
	for _, author := range []string{"", "User:admin", "User:anna"} {
		r := &kgo.Record{Topic: "s", Key: []byte("plan.kafka"), Headers: []kgo.RecordHeader{
			{Key: "Nats-Schedule", Value: []byte("@every 1s")}, {Key: "Nats-Schedule-Target", Value: []byte("s.kafka")},
			{Key: "Nats-Schedule-Author", Value: []byte(author)}}}
		err := producer.ProduceSync(t.Context(), r).FirstErr()
		if errors.Is(err, kerr.InvalidRecord) == (author == "User:anna") {
			t.Fatalf("a record with the author %q gives %v", author, err)
		}
	}
	runs := func(name string) uint64 {
		return must[*jetstream.StreamInfo](t)(s.Info(t.Context(), jetstream.WithSubjectFilter("s."+name))).
			State.Subjects["s."+name]
	}
	awaitRuns := func(name string, more uint64) {
		want := runs(name) + more
		for end := time.Now().Add(time.Minute); runs(name) < want; time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("the schedule %s does not run", name)
			}
		}
	}
	awaitRuns("nats", 1)
	awaitRuns("kafka", 1)
	n.denyAnna(kadm.OpWrite, "s.nats")
	n.denyAnna(kadm.OpWrite, "s.kafka")
	awaitRuns("kept", 2) // a run that began before has ended
	before := runs("nats") + runs("kafka")
	awaitRuns("kept", 2)
	if after := runs("nats") + runs("kafka"); after != before {
		t.Errorf("%d runs after the deny", after-before)
	}
}

func TestADeniedSubjectHoldsForKafkaReadersAndRestoredStreams(t *testing.T) {
	n := startGuarded(t)
	admin, anna := n.jetStream("admin", "first"), n.client("anna", "secret")
	update := func(c jetstream.StreamConfig) {
		must[jetstream.Stream](t)(admin.CreateOrUpdateStream(t.Context(), c))
	}
	update(jetstream.StreamConfig{Name: "pay", Subjects: []string{"pay.>"}})
	update(jetstream.StreamConfig{Name: "copy", Subjects: []string{"old.>"}})
	open := newOpenConnection(t, n.Kafka(), nil).logIn(t, scram.Auth{User: "anna", Pass: "secret"}.AsSha512Mechanism())
	expectRead := func(topic string, want message.Code) {
		t.Helper()
		first := []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1000}}
		r := must[kmsg.Response](t)(open.kafka(&kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxBytes: 1000,
			Topics: []kmsg.FetchRequestTopic{{Topic: topic, Partitions: first}}})).(*kmsg.FetchResponse)
		if got := message.Code(r.Topics[0].Partitions[0].ErrorCode); got != want {
			t.Errorf("a fetch of %s gives %v, want %v", topic, got, want)
		}
	}
	n.denyAnna(kadm.OpRead, "pay.boss")
	expectRead("pay", message.TopicAuthorizationFailed)
	expectRead("copy", message.OK)
	if err := anna.ProduceSync(t.Context(), &kgo.Record{Topic: "pay", Key: []byte("anna")}).FirstErr(); err != nil {
		t.Errorf("a write gives %v", err)
	}
	update(jetstream.StreamConfig{Name: "copy", Subjects: []string{"old.>"}, Sources: []*jetstream.StreamSource{{
		Name: "pay", SubjectTransforms: []jetstream.SubjectTransformConfig{{Source: "pay.>", Destination: "old.>"}}}}})
	expectRead("copy", message.TopicAuthorizationFailed)
	update(jetstream.StreamConfig{Name: "copy", Subjects: []string{"old.>"}})

	restoreStream(t, admin, "copy")
	n.awaitImage(func(img *image.Image) bool {
		return strings.Contains(img.Config(message.ResourceTopic, "copy")["nats.history"], "pay.> old.>")
	})
	expectRead("copy", message.TopicAuthorizationFailed)
}

// restoreStream backs a stream up, deletes it and restores it.
func restoreStream(t *testing.T, js jetstream.JetStream, name string) {
	conn := js.Conn()
	request := func(to string, body []byte) []byte {
		return must[*nats.Msg](t)(conn.Request(to, body, 20*time.Second)).Data
	}
	inbox := must[*nats.Subscription](t)(conn.SubscribeSync(nats.NewInbox()))
	described := request("$JS.API.STREAM.SNAPSHOT."+name, fmt.Appendf(nil, `{"deliver_subject":%q}`, inbox.Subject))
	var chunks [][]byte
	for len(chunks) == 0 || len(chunks[len(chunks)-1]) > 0 {
		m := must[*nats.Msg](t)(inbox.NextMsg(20 * time.Second))
		chunks = append(chunks, m.Data)
		_ = m.Respond(nil) // the last one has no reply
	}
	var begun server.JSApiStreamRestoreResponse
	err := js.DeleteStream(t.Context(), name)
	if err := errors.Join(err, json.Unmarshal(request("$JS.API.STREAM.RESTORE."+name, described), &begun)); err != nil {
		t.Fatal(err)
	}
	for _, chunk := range chunks {
		request(begun.DeliverSubject, chunk)
	}
}
