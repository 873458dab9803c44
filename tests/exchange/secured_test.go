//go:build integration

package exchange

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// securedKafka is the configuration of a Kafka broker with encryption, users and access control, as
// its operator may have written it.
const securedKafka = `process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:29093
listeners=SASL_SSL://ADDRESS,CONTROLLER://localhost:29093
controller.listener.names=CONTROLLER
inter.broker.listener.name=SASL_SSL
listener.security.protocol.map=CONTROLLER:SASL_SSL,SASL_SSL:SASL_SSL
sasl.enabled.mechanisms=SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
    username="admin" \
    password="admin-secret";
ssl.keystore.location=DIRECTORY/broker.jks
ssl.keystore.password=changeit
ssl.key.password=changeit
ssl.truststore.location=DIRECTORY/broker.jks
ssl.truststore.password=changeit
ssl.endpoint.identification.algorithm=
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
`

const securedClient = `security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="USER" password="USER-secret";
ssl.truststore.location=DIRECTORY/broker.jks
ssl.truststore.password=changeit
`

// TestASecuredKafkaConfigurationWorksUnchanged starts a broker with the configuration of a secured
// Kafka broker, and uses it with Kafka's tools and their usual settings.
func TestASecuredKafkaConfigurationWorksUnchanged(t *testing.T) {
	long.Skip(t)
	tools := broker.KafkaTools(t)
	_, err := exec.LookPath("keytool")
	broker.Need(t, err != nil, "Java's keytool is missing")
	t.Parallel()
	dir := t.TempDir()
	run(t, "", "keytool", "-genkeypair", "-keystore", filepath.Join(dir, "broker.jks"), "-storepass", "changeit", "-keypass", "changeit", "-alias", "broker", "-keyalg", "RSA",
		"-dname", "CN=localhost", "-ext", "SAN=dns:localhost,ip:127.0.0.1", "-storetype", "JKS")
	found, err := freeport.Find(1)
	if err != nil {
		t.Fatal(err)
	}
	address := found[0]
	write := func(name, content, user string) string {
		path := filepath.Join(dir, name)
		content = strings.NewReplacer("ADDRESS", address, "DIRECTORY", filepath.ToSlash(dir), "USER", user).Replace(content)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	config := write("server.properties", securedKafka, "")
	admin, alice := write("admin.properties", securedClient, "admin"), write("alice.properties", securedClient, "alice")
	broker.New(t, filepath.Join(dir, "data"), "--config", config, "--listeners", "SASL_SSL://"+address).Start()

	tool := func(in, name, user string, args ...string) string {
		return string(run(t, in, filepath.Join(tools, "kafka-"+name+".sh"), append([]string{"--bootstrap-server", address, "--command-config", user}, args...)...))
	}
	tool("", "topics", admin, "--create", "--topic", "orders")
	tool("", "configs", admin, "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config", "SCRAM-SHA-512=[password=alice-secret]")
	tool("", "acls", admin, "--add", "--allow-principal", "User:alice", "--producer", "--topic", "orders")
	tool("two apples\n", "console-producer", alice, "--topic", "orders")
	if got := tool("", "get-offsets", alice, "--topic", "orders"); !strings.Contains(got, "orders:0:1") {
		t.Errorf("the offsets are %q", got)
	}
	refused := exec.Command(filepath.Join(tools, "kafka-topics.sh"), "--bootstrap-server", address, "--command-config", alice, "--delete", "--topic", "orders")
	if out, err := refused.CombinedOutput(); err == nil || !strings.Contains(string(out), "TopicAuthorizationException") {
		t.Errorf("alice could delete the topic: %v\n%s", err, out)
	}
}
