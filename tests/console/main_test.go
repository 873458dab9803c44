//go:build integration

// Package console tests the web console of the real binary, in headless Chromium.
//
// Tests run in parallel, but only one for each core: a page leaves out a part that takes more than
// a second or two. A test runs alone if it depends on a rate, a throttle, a lock's duration or the
// limit of logins, uses the browser's keyboard or time zone, or runs the demo.
package console

import (
	"bufio"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/console/browser"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// node is a broker with a schema registry, a port for NATS clients, and its console.
type node struct {
	*broker.Broker
	// Console and Registry are URLs.
	Console, Registry string
	// Kafka and Admin may do everything.
	Kafka *kgo.Client
	Admin *kadm.Client
}

// start runs a node without logins. settings are "name=value".
func start(t *testing.T, settings ...string) *node {
	t.Helper()
	browser.Need(t)
	return startNode(t, nil, settings)
}

// startNode runs a node. login has the options of its Kafka and Admin.
func startNode(t *testing.T, login []kgo.Opt, settings []string) *node {
	t.Helper()
	ports, err := freeport.Find(3)
	must(t, err)
	args := []string{"--nats", ports[0], "--registry", ports[1], "--http", ports[2], "--set", "group.initial.rebalance.delay.ms=0"}
	for _, s := range settings {
		args = append(args, "--set", s)
	}
	n := &node{Broker: broker.New(t, t.TempDir(), args...), Registry: "http://" + ports[1], Console: "http://" + ports[2]}
	n.NATS = ports[0]
	n.Start()
	n.Kafka = n.NewClient(t, login...)
	n.Admin = kadm.NewClient(n.Kafka)
	return n
}

// administrator is the super user of startSecured.
const administrator = "admin"

// passwordOf returns the password of the administrator, or of a user from addUser.
func passwordOf(user string) string { return "secret-of-" + user }

// loginOf returns the option with which a client logs in as such a user.
func loginOf(user string) kgo.Opt {
	return kgo.SASL(scram.Auth{User: user, Pass: passwordOf(user)}.AsSha512Mechanism())
}

// securedSettings give the listener, whose name is PLAINTEXT, SASL and access rules.
func securedSettings() []string {
	return []string{"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256",
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="` + administrator +
			`" password="` + passwordOf(administrator) + `";`,
		"authorizer.class.name=acl", "super.users=User:" + administrator}
}

// startSecured runs a node whose ports all have SASL and access rules, without TLS. Kafka and Admin
// are the administrator's.
func startSecured(t *testing.T, settings ...string) *node {
	t.Helper()
	browser.Need(t)
	all := append(securedSettings(), "nats.security.protocol=SASL_PLAINTEXT")
	return startNode(t, []kgo.Opt{loginOf(administrator)}, append(all, settings...))
}

// addUser adds a user with rights such as kadm.NewACLs().Topics("orders").Operations(kadm.OpRead).
// Their patterns are literal unless they have another type.
func (n *node) addUser(t *testing.T, user string, rights ...*kadm.ACLBuilder) {
	t.Helper()
	n.setPassword(t, user, passwordOf(user))
	for _, r := range rights {
		r.Allow("User:" + user)
		if r.ValidateCreate() != nil {
			r.ResourcePatternType(kadm.ACLPatternLiteral)
		}
		results, err := n.Admin.CreateACLs(t.Context(), r)
		must(t, err)
		for _, result := range results {
			must(t, result.Err)
		}
	}
}

func (n *node) setPassword(t *testing.T, user, password string) {
	t.Helper()
	results, err := n.Admin.AlterUserSCRAMs(t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})
	must(t, err)
	must(t, results.Error())
}

// passwordFile returns a file for the flag --password-file of a user's command.
func passwordFile(t *testing.T, user string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(path, []byte(passwordOf(user)), 0o600))
	return path
}

// open returns a tab for the node's console.
func (n *node) open(t *testing.T) *browser.Tab {
	t.Helper()
	return browser.Open(t, n.Console)
}

// openAs returns a tab in which a user has logged in. It shows the overview.
func (n *node) openAs(t *testing.T, user string) *browser.Tab {
	t.Helper()
	tab := n.open(t)
	tab.Visit("")
	tab.Fill("user", user, "password", passwordOf(user))
	if status := tab.Follow("Log in"); status == http.StatusUnauthorized {
		t.Fatalf("%s cannot log in:\n%s", user, tab.Text("main"))
	}
	return tab
}

// startThree runs a cluster of three nodes without logins, and returns its first node. Topics have
// three replicas. The nodes have ports for NATS clients, and no registry.
func startThree(t *testing.T, settings ...string) (*node, *broker.Cluster) {
	t.Helper()
	browser.Need(t)
	c := newThree(t, settings...)
	n := &node{Broker: c.Node(1), Console: "http://" + c.Node(1).HTTP, Kafka: c.NewClient(t)}
	n.Admin = kadm.NewClient(n.Kafka)
	return n, c
}

func newThree(t *testing.T, settings ...string) *broker.Cluster {
	t.Helper()
	places := []broker.Place{{Data: t.TempDir(), NATS: true}, {Data: t.TempDir(), NATS: true}, {Data: t.TempDir(), NATS: true}}
	return broker.NewCluster(t, places, append(settings, "group.initial.rebalance.delay.ms=0")...)
}

// awaitTopic waits until every node knows a new topic.
func awaitTopic(t *testing.T, client *kgo.Client, topic string) {
	t.Helper()
	nodes, err := kadm.NewClient(client).ListBrokers(t.Context())
	must(t, err)
	end := time.Now().Add(time.Minute)
	for _, id := range nodes.NodeIDs() {
		for ; ; time.Sleep(10 * time.Millisecond) {
			leaders, _, err := broker.Topic(t.Context(), client.Broker(int(id)), topic)
			if err == nil && !slices.Contains(leaders, -1) {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("node %d has the leaders %v of %s: %v", id, leaders, topic, err)
			}
		}
	}
}

// startAlone runs "troupe console", and returns its URL. It must stop cleanly when the test ends.
func startAlone(t *testing.T, args ...string) string {
	t.Helper()
	address, _ := startAloneWithLog(t, args...)
	return address
}

// startAloneWithLog also returns a function that reads the console's log so far.
func startAloneWithLog(t *testing.T, args ...string) (address string, log func() string) {
	t.Helper()
	c := broker.Command(t, append([]string{"console", "--listen", "127.0.0.1:0"}, args...)...)
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer file.Close()
	c.Stderr = file
	log = func() string {
		content, err := os.ReadFile(file.Name())
		must(t, err)
		return string(content)
	}
	out, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	t.Cleanup(func() {
		c.Process.Signal(os.Interrupt)
		defer time.AfterFunc(time.Minute, func() { c.Process.Kill() }).Stop()
		if err := c.Wait(); err != nil || strings.Contains(log(), passwordOf("")) {
			t.Errorf("the console has ended with %v, or has logged a password:\n%s", err, log())
		}
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	return strings.TrimSpace(strings.TrimPrefix(line, "ready console=")), log
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
