//go:build integration

// Package teams tests the rights and the usage of teams that share a cluster, on real processes.
package teams

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/issuer"
	"github.com/troupe-broker/troupe/transport/freeport"
)

const (
	patience = 30 * time.Second
	claimOn  = "sasl.oauthbearer.groups.claim.name=groups"
	// password is the same for all users.
	password = "a-password"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func file(t testing.TB, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// node takes passwords and signed tokens. Its super user is root.
type node struct {
	*broker.Broker
	*issuer.Issuer
	t        *testing.T
	registry string
	root     *kgo.Client
}

func securedSettings(keys string) []string {
	return []string{"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url=" + keys,
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="root" ` +
			`password="` + password + `";`,
		"authorizer.class.name=acl", "super.users=User:root", "connection.failed.authentication.delay.ms=0",
		"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1",
		"group.initial.rebalance.delay.ms=0"}
}

func newNode(t *testing.T, settings ...string) *node {
	ports, err := freeport.Find(1)
	must(t, err)
	n := &node{Issuer: issuer.New(t), t: t, registry: "http://" + ports[0]}
	n.Broker = broker.New(t, t.TempDir(), "--set", "registry.listener="+ports[0])
	for _, s := range append(securedSettings(n.Keys), settings...) {
		n.Args = append(n.Args, "--set", s)
	}
	return n
}

func start(t *testing.T, settings ...string) *node {
	n := newNode(t, settings...)
	n.Start()
	n.root = n.NewClient(t, byPassword("root", password))
	return n
}

func byPassword(user, password string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())
}

func byToken(token string) kgo.Opt { return kgo.SASL(oauth.Auth{Token: token}.AsMechanism()) }

// run returns the output of a command, which ends with "failed" unless the exit code is 0.
func (n *node) run(input string, args ...string) string {
	c := broker.Command(n.t, append(args, "-b", n.Addr)...)
	c.Stdin = strings.NewReader(input)
	out, err := c.CombinedOutput()
	if err != nil {
		return string(out) + "failed"
	}
	return string(out)
}

// troupe runs a command as root, and checks its output. A text that begins with ! must be absent.
// It must succeed unless "failed" is wanted.
func (n *node) troupe(line string, want ...string) string {
	n.t.Helper()
	out := n.run("", append(strings.Fields(line), "--user", "root", "--password-file", file(n.t, password))...)
	expect(n.t, out, want...)
	return out
}

func expect(t *testing.T, out string, want ...string) {
	t.Helper()
	mayFail := false
	for _, text := range want {
		text, isAbsent := strings.CutPrefix(text, "!")
		mayFail = mayFail || text == "failed"
		if strings.Contains(out, text) == isAbsent {
			t.Fatalf("want %q (absent: %v) in:\n%s", text, isAbsent, out)
		}
	}
	if !mayFail && strings.HasSuffix(out, "failed") {
		t.Fatal(out)
	}
}

func (n *node) createTopics(names ...string) {
	n.t.Helper()
	created, err := kadm.NewClient(n.root).CreateTopics(n.t.Context(), 1, 1, nil, names...)
	must(n.t, err)
	must(n.t, created.Error())
	for _, name := range names {
		n.produce(name)
	}
}

func (n *node) produce(topic string) {
	n.t.Helper()
	must(n.t, n.root.ProduceSync(n.t.Context(), &kgo.Record{Topic: topic, Value: []byte(`"content"`)}).FirstErr())
}

// launch runs a command that prints "ready NAME=URL" until the test ends, and returns the URL.
func launch(t *testing.T, args ...string) string {
	c := broker.Command(t, args...)
	out, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	t.Cleanup(func() {
		c.Process.Kill()
		c.Wait()
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	_, address, _ := strings.Cut(strings.Fields(line)[1], "=")
	return address
}

// send sends an HTTP request with a token, which may be empty. One with a body is a POST.
func send(t *testing.T, token, address, contentType, body string) (status int, response string) {
	t.Helper()
	q, err := http.NewRequest(map[bool]string{true: "GET", false: "POST"}[body == ""], address, strings.NewReader(body))
	must(t, err)
	q.Header.Set("Content-Type", contentType)
	if token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	r, err := http.DefaultClient.Do(q)
	must(t, err)
	defer r.Body.Close()
	content, err := io.ReadAll(r.Body)
	must(t, err)
	return r.StatusCode, string(content)
}

// wire is one connection that never logs in by itself.
type wire struct {
	t    *testing.T
	conn net.Conn
}

func (n *node) dial() *wire {
	conn, err := net.Dial("tcp", n.Addr)
	must(n.t, err)
	n.t.Cleanup(func() { conn.Close() })
	return &wire{n.t, conn}
}

// request takes versions without tagged fields. It returns nil if the node closes the connection.
func (w *wire) request(q kmsg.Request) kmsg.Response {
	w.conn.SetDeadline(time.Now().Add(patience))
	w.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, q, 1))
	size := make([]byte, 4)
	if _, err := io.ReadFull(w.conn, size); err != nil {
		if os.IsTimeout(err) {
			w.t.Fatal(err)
		}
		return nil
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	_, err := io.ReadFull(w.conn, body)
	must(w.t, err)
	response := q.ResponseKind()
	must(w.t, response.ReadFrom(body[4:]))
	return response
}

// logIn returns the refusal of a token; empty if it is accepted.
func (w *wire) logIn(token string) string {
	w.request(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "OAUTHBEARER"})
	first := []byte("n,,\x01auth=Bearer " + token + "\x01\x01")
	r := w.request(&kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: first}).(*kmsg.SASLAuthenticateResponse)
	must(w.t, kerr.ErrorForCode(r.ErrorCode))
	return string(r.SASLAuthBytes)
}

func fetchOf(topic string, offset int64, wait time.Duration) *kmsg.FetchRequest {
	return &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, MinBytes: 1,
		MaxWaitMillis: int32(wait.Milliseconds()), Topics: []kmsg.FetchRequestTopic{{Topic: topic,
			Partitions: []kmsg.FetchRequestTopicPartition{
				{FetchOffset: offset, CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20}}}}}
}

// mayRead reports whether a fetch outside a session gets records.
func (w *wire) mayRead(topic string) bool {
	q := fetchOf(topic, 0, 0)
	q.SessionEpoch = -1
	p := w.request(q).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	if p.ErrorCode != kerr.TopicAuthorizationFailed.Code && len(p.RecordBatches) == 0 {
		w.t.Fatalf("the fetch of %s has the error %d", topic, p.ErrorCode)
	}
	return p.ErrorCode == 0
}

func (n *node) mayRead(token, topic string) bool {
	w := n.dial()
	defer w.conn.Close()
	if refusal := w.logIn(token); refusal != "" {
		n.t.Fatal(refusal)
	}
	return w.mayRead(topic)
}
