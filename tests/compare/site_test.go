//go:build integration

package compare

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

const (
	// password is the same for every user, also in testdata/site.
	password = "a-long-password"
	// stoppedData has a copy of the first node's directory from its last stop.
	stoppedData = "stopped"
)

// site is three nodes with TLS, logins and ACLs, a registry, a worker, and the source of a mirror.
type site struct {
	*run
	cluster *broker.Cluster
	// setup has the commands that fill the cluster.
	setup Lines
}

func startSite(t *testing.T, b build) *site {
	s := &site{run: &run{t: t, build: b, dir: t.TempDir(), variables: strings.NewReplacer()}}
	s.succeeds("cert create --nodes 127.0.0.1")
	ports, err := freeport.Find(2)
	must(t, err)
	small := []string{"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
		"share.coordinator.state.topic.num.partitions=3"}
	certificate := filepath.Join(s.dir, "certificates/127.0.0.1.pem")
	var places []broker.Place
	for range 3 {
		places = append(places, broker.Place{Data: t.TempDir(), Program: b.program})
	}
	s.cluster = broker.NewCluster(t, places, append(small, "listener.security.protocol.map=PLAINTEXT:SASL_SSL",
		"ssl.keystore.location="+certificate, "cluster.tls.certificate="+certificate, "cluster.tls.key="+certificate,
		"cluster.tls.authority="+filepath.Join(s.dir, "certificates/ca.pem"),
		"sasl.enabled.mechanisms=SCRAM-SHA-512", "authorizer.class.name=acl", "super.users=User:admin",
		"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "+
			`username="admin" password="`+password+`";`)...)
	s.node = s.cluster.Node(1)
	s.standby = broker.New(t, t.TempDir())
	s.startNode(s.standby)
	s.variables = strings.NewReplacer("$LOGIN", "-b admin.properties", "$WORKER", "--url "+ports[0],
		"$REGISTRY", "--registry https://"+ports[1], "$DATA", "--data "+stoppedData,
		"$KAFKA", strings.Join(s.cluster.Addrs(), ","), "$SOURCE", s.standby.Addr, "$LISTEN", ports[0])
	script, err := txtar.ParseFile("testdata/site")
	must(t, err)
	for _, f := range script.Files {
		must(t, os.WriteFile(filepath.Join(s.dir, f.Name), []byte(s.variables.Replace(string(f.Data))), 0o600))
	}
	s.setup = splitLines(string(script.Comment))
	s.node.Args = append(s.node.Args, "--registry", ports[1], "--set=registry.security.protocol=SASL_SSL")
	s.restart(s.node)
	s.startWorker()
	return s
}

func (s *site) words(line string) []string {
	if s.node != nil { // each start draws another port
		line = strings.ReplaceAll(line, "$HTTP", s.node.HTTP)
	}
	return strings.Fields(s.variables.Replace(line))
}

func (s *site) command(b build, input, line string) outcome {
	return s.execute(input, b.program, s.words(line)...)
}

// succeeds runs a line. Any text before " | " is the command's input.
func (s *site) succeeds(line string) {
	input, command, hasInput := strings.Cut(line, " | ")
	if !hasInput {
		input, command = "", line
	}
	if o := s.command(s.build, input+"\n", command); o.exit != 0 {
		s.t.Fatalf("troupe %s: exit code %d\n%s%s", command, o.exit, o.text, o.problems)
	}
}

// awaitSuccess repeats a command until it succeeds with an output that contains a text.
func (s *site) awaitSuccess(line, text string) {
	wait.For(s.t, patience, "troupe "+line, func() error {
		if o := s.command(s.build, "", line); o.exit != 0 || !strings.Contains(o.text, text) {
			return fmt.Errorf("want %q, got the exit code %d and\n%s%s", text, o.exit, o.text, o.problems)
		}
		return nil
	})
}

func (s *site) fill() {
	for _, line := range s.setup {
		if !strings.HasPrefix(line, "#") && line != "" {
			s.succeeds(line)
		}
	}
}

func (s *site) startWorker() {
	s.startBackground(s.words("connect worker --listen $LISTEN $LOGIN"))
	s.awaitSuccess("connect list $WORKER", "")
}

// restart follows the manual's rolling restart for one node.
func (s *site) restart(node *broker.Broker) {
	node.Signal(syscall.SIGTERM)
	if code := node.Wait(); code != 0 {
		s.t.Fatalf("a node has ended with exit code %d", code)
	}
	if node == s.node {
		copied := filepath.Join(s.dir, stoppedData)
		must(s.t, os.RemoveAll(copied))
		must(s.t, os.CopyFS(copied, os.DirFS(node.Data)))
	}
	s.startNode(node)
	s.succeeds("ready --wait 2m " + node.HTTP)
}

// upgrade replaces the nodes one at a time, and then the worker. It returns at the new level.
func (s *site) upgrade(to build, afterNode func()) {
	s.build = to
	for _, node := range s.cluster.Nodes {
		s.restart(node)
		afterNode()
	}
	if o := s.stopBackground(); o.exit != 0 {
		s.t.Fatalf("the worker has ended with exit code %d: %s", o.exit, o.problems)
	}
	s.startWorker()
	s.awaitSuccess("cluster upgrade $LOGIN", "")
}

// prepareReading copies the first node's directory, since some commands need a stopped node.
func (s *site) prepareReading() {
	s.restart(s.node)
	// The cluster would do this by itself after some minutes.
	s.awaitSuccess("partition elect --all $LOGIN", "")
}
