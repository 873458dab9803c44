//go:build integration

package releases

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// password is that of every user.
const password = "a-password"

// node is a broker with all that a feature level has: logins, ACLs and NATS from level 2 on, and a
// schema registry from level 3 on.
type node struct {
	*broker.Broker
	// clients log in as the administrator.
	clients
	level    int
	registry string
	// streamReplicas is the number of replicas of new streams and buckets; 0 means one.
	streamReplicas int
	// bootstrap is the address or the properties file with which commands reach the node.
	bootstrap string
	// mayLackHistory is set after a restore or a recovery.
	mayLackHistory bool
}

func startNode(t *testing.T, program, data string, level int, settings ...string) *node {
	n := newNode(t, program, data, localHost, level, settings...)
	n.Start()
	return n
}

// newNode prepares a node whose ports for clients are on a host.
func newNode(t *testing.T, program, data, host string, level int, settings ...string) *node {
	n := &node{level: level, registry: freeAddress(t, host)}
	nats := freeAddress(t, host)
	if level >= 2 {
		settings = append(settings, "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "nats.listener="+nats,
			"nats.security.protocol=SASL_PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512", "authorizer.class.name=acl", "super.users=User:admin",
			`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="`+password+`";`)
	}
	if level >= 3 {
		settings = append(settings, "registry.listener="+n.registry, "registry.security.protocol=SASL_PLAINTEXT")
	}
	n.Broker = newBroker(t, program, data, settings...)
	n.Addr = freeAddress(t, host)
	n.NATS = nats
	n.clients = n.clientsOf("admin")
	n.bootstrap = n.Addr
	if level >= 2 {
		n.bootstrap = filepath.Join(t.TempDir(), "client.properties")
		properties := "bootstrap.servers=" + n.Addr + "\nsecurity.protocol=SASL_PLAINTEXT\n" +
			"sasl.mechanism=SCRAM-SHA-512\nsasl.username=admin\nsasl.password=" + password + "\n"
		must(t, os.WriteFile(n.bootstrap, []byte(properties), 0o600))
	}
	return n
}

// withoutLogins returns a broker that has no logins as a node.
func withoutLogins(b *broker.Broker) *node {
	return &node{Broker: b, clients: b.NewClient, bootstrap: b.Addr}
}

func freeAddress(t *testing.T, host string) string {
	addresses, err := freeport.Find(1)
	must(t, err)
	_, port, _ := strings.Cut(addresses[0], ":")
	return host + ":" + port
}

func (n *node) clientsOf(user string) clients {
	return func(t *testing.T, opts ...kgo.Opt) *kgo.Client {
		if n.level >= 2 {
			opts = append(opts, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
		}
		return n.NewClient(t, opts...)
	}
}

// run runs a command of the node's own program in a directory, as the administrator.
func (n *node) run(t *testing.T, dir string, args ...string) {
	t.Helper()
	command := broker.Command(t, append(args, "-b", n.bootstrap)...)
	command.Path = cmp.Or(n.Program, command.Path)
	command.Dir = dir
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("troupe %v: %v\n%s", args, err, out)
	}
}

// eagerly has a node compact logs and take snapshots of its metadata while a fixture is written.
var eagerly = []string{"log.cleaner.backoff.ms=100", "log.segment.delete.delay.ms=0", "metadata.log.max.record.bytes.between.snapshots=1024"}

// TestDataDirectory opens the directory of a release that was stopped, and of one that was killed.
func TestDataDirectory(t *testing.T) {
	write := func(t *testing.T, r release, dir string) {
		n := startNode(t, *recordProgram, filepath.Join(dir, "stopped"), r.level, eagerly...)
		n.fill(t)
		n.fillMore(t)
		lists := n.describe(t)
		n.leaveTransactionOpen(t)
		n.Kill()
		must(t, os.CopyFS(filepath.Join(dir, "killed"), os.DirFS(n.Data)))
		n.Start()
		checkLists(t, n.describe(t), lists)
		stop(t, n.Broker)
		saveExpected(t, dir, lists)
	}
	withFixture(t, "node", 1, write, func(t *testing.T, r release, dir string) {
		for _, data := range []string{"stopped", "killed"} {
			t.Run(data, func(t *testing.T) {
				t.Parallel()
				n := startNode(t, thisProgram, filepath.Join(dir, data), r.level)
				checkLists(t, n.describe(t), loadExpected(t, dir))
				n.checkOpenTransaction(t)
				n.checkWork(t)
			})
		}
	})
}

// TestBackup restores the second of two backups, which needs objects of the first.
func TestBackup(t *testing.T) {
	write := func(t *testing.T, r release, dir string) {
		n := startNode(t, *recordProgram, t.TempDir(), r.level, eagerly...)
		n.fill(t)
		n.run(t, dir, "backup", "create", "./backups")
		n.fillMore(t)
		n.run(t, dir, "backup", "create", "./backups")
		saveExpected(t, dir, n.describe(t))
	}
	withFixture(t, "backup", 3, write, func(t *testing.T, r release, dir string) {
		if out, err := broker.Command(t, "backup", "verify", filepath.Join(dir, "backups")).CombinedOutput(); err != nil {
			t.Fatalf("troupe backup verify: %v\n%s", err, out)
		}
		n := startNode(t, thisProgram, t.TempDir(), r.level)
		n.run(t, dir, "restore", "./backups")
		n.mayLackHistory = true
		expected := loadExpected(t, dir)
		// A restore commits offsets without the old leader epochs.
		for i, line := range expected["groups"] {
			expected["groups"][i] = regexp.MustCompile(`epoch \d+`).ReplaceAllString(line, "epoch -1")
		}
		// The compacted topic of an old backup gets a pause, for its tombstones.
		restored := n.describe(t)
		restored["settings"] = slices.DeleteFunc(restored["settings"], func(line string) bool {
			return strings.HasPrefix(line, `"profiles" retention.paused.until=`)
		})
		checkLists(t, restored, expected)
		n.checkWork(t)
	})
}

// leaveTransactionOpen commits one record to the topic "pending", and adds one that stays open.
func (n *node) leaveTransactionOpen(t *testing.T) {
	n.createTopic(t, "pending", 1)
	producer := n.clients(t, kgo.TransactionalID("pending"), kgo.TransactionTimeout(longestTransaction))
	transact(t, producer, kgo.TryCommit, numbered("pending", 0))
	must(t, producer.BeginTransaction())
	produce(t, producer, numbered("pending", 1))
}

// checkOpenTransaction checks that the open transaction is aborted, by its timeout or by the
// producer's successor.
func (n *node) checkOpenTransaction(t *testing.T) {
	transact(t, n.clients(t, kgo.TransactionalID("pending")), kgo.TryCommit, numbered("pending", 2))
	await(t, "the topic pending", func() string { return difference(n.values(t, "pending"), []string{"value-0", "value-2"}) })
	if all := n.read(t, "pending", false); len(all) != 3 {
		t.Errorf("pending has %d records with the aborted one, want 3", len(all))
	}
}

// checkWork checks that clients go on from what is stored, and that the node has logged no error.
func (n *node) checkWork(t *testing.T) {
	ends, err := kadm.NewClient(n.clients(t)).ListEndOffsets(t.Context(), "orders")
	must(t, err)
	anna, next := n.clientsOf("anna")(t), numbered("orders", 1000)
	produce(t, anna, next)
	if end := ends["orders"][next.Partition].Offset; next.Offset != end {
		t.Errorf("a new record has the offset %d, want %d", next.Offset, end)
	}
	if n.level >= 2 {
		if err := anna.ProduceSync(t.Context(), numbered("payments", 0)).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("anna writes to payments: got %v, want a refusal", err)
		}
		n.checkStreamsWork(t)
	}
	if n.level >= 3 {
		n.checkRegistryWorks(t)
	}
	checkLog(t, n.Log())
}

// troublePattern does not match the setting share.delay.unreadable.
var troublePattern = regexp.MustCompile(
	`.*(level=ERROR|could not be decoded|cannot be read|not understood|[^.]unreadable).*`)

// checkLog fails if a program has logged an error, or has met something that it cannot read.
func checkLog(t *testing.T, log string) {
	t.Helper()
	if line := troublePattern.FindString(log); line != "" {
		t.Errorf("the log has: %s", line)
	}
}
