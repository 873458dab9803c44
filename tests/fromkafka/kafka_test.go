//go:build integration

package fromkafka

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// frugal are the settings of every Kafka broker here. They save memory and waiting, and have the
// log cleaner look for work often.
var frugal = []string{"auto.create.topics.enable=false", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=3",
	"transaction.state.log.num.partitions=3", "log.cleaner.backoff.ms=100", "log.cleaner.dedupe.buffer.size=4194304",
	"log.index.size.max.bytes=65536", "num.network.threads=1", "num.io.threads=2", "background.threads=2"}

// kafka is a cluster with access control. Its embedded cluster uses the listener between brokers,
// on which every client is a super user.
type kafka struct {
	cluster
	// secured are the addresses at which users log in, and security the clients' properties for them.
	secured, security []string
	nodes             []*kafkaNode
}

type kafkaNode struct {
	*process
	command []string
	data    string
}

// kafkaJars returns the class path of the Kafka whose tools the client suites have installed.
func kafkaJars(t *testing.T) string {
	t.Helper()
	jars, err := os.ReadFile(filepath.Join(broker.KafkaTools(t), "..", "classpath"))
	must(t, err)
	return strings.TrimSpace(string(jars))
}

// startKafka starts n nodes, each of which is a broker and a controller. protocol is SASL_PLAINTEXT
// or SASL_SSL.
func startKafka(t *testing.T, n int, protocol string, settings ...string) *kafka {
	jars, controllers := kafkaJars(t), freeAddrs(t, n)
	k := &kafka{cluster: cluster{addrs: freeAddrs(t, n)}, secured: freeAddrs(t, n), security: []string{"security.protocol=" + protocol}}
	var voters []string
	for i, addr := range controllers {
		voters = append(voters, fmt.Sprint(i+1, "@", addr))
	}
	common := append([]string{"process.roles=broker,controller", "controller.quorum.voters=" + strings.Join(voters, ","),
		"controller.listener.names=CONTROLLER", "inter.broker.listener.name=BROKERS", "log.initial.task.delay.ms=100",
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,BROKERS:PLAINTEXT,USERS:" + protocol, "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.users.scram-sha-512.sasl.jaas.config=" + scramModule + ";", "super.users=User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		fmt.Sprint("default.replication.factor=", n), fmt.Sprint("offsets.topic.replication.factor=", n), fmt.Sprint("min.insync.replicas=", n/2+1),
		fmt.Sprint("transaction.state.log.replication.factor=", n), fmt.Sprint("transaction.state.log.min.isr=", n/2+1)}, frugal...)
	common = append(common, settings...)
	if protocol == "SASL_SSL" {
		store := filepath.Join(t.TempDir(), "broker.jks")
		run(t, "keytool", "-J-XX:TieredStopAtLevel=1", "-genkeypair", "-keystore", store, "-storetype", "JKS", "-storepass", passwordOf("store"),
			"-keypass", passwordOf("store"), "-keyalg", "EC", "-dname", "CN=kafka", "-ext", "SAN=ip:127.0.0.1")
		common = append(common, "ssl.keystore.location="+store, "ssl.keystore.password="+passwordOf("store"))
		k.security = append(k.security, "ssl.truststore.location="+store, "ssl.truststore.password="+passwordOf("store"))
	}
	for i := range n {
		data := t.TempDir()
		file := writeLines(t, "server.properties", append(slices.Clone(common), fmt.Sprint("node.id=", i+1), "log.dirs="+data,
			fmt.Sprintf("listeners=BROKERS://%s,USERS://%s,CONTROLLER://%s", k.addrs[i], k.secured[i], controllers[i]))...)
		run(t, java(jars, "kafka.tools.StorageTool", "format", "--cluster-id", "dHJvdXBlLWZyb20ta2Fma2", "--config", file)...)
		k.nodes = append(k.nodes, &kafkaNode{command: java(jars, "-Dlog4j2.level=WARN", "kafka.Kafka", file), data: data})
	}
	k.startAll(t)
	return k
}

// startAll starts the nodes, and waits until each serves and knows of all others.
func (k *kafka) startAll(t *testing.T) {
	t.Helper()
	for i, node := range k.nodes {
		node.process = start(t, fmt.Sprint("Kafka's node ", i+1), node.command...)
	}
	for _, addr := range k.addrs {
		client := cluster{addrs: []string{addr}}.client(t)
		wait.For(t, patience, "the start of Kafka", func() error {
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			m, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
			if err == nil && len(m.Brokers) < len(k.nodes) {
				err = fmt.Errorf("%s knows %d brokers", addr, len(m.Brokers))
			}
			return err
		})
		client.Close()
	}
}

// properties returns the path of a user's client.properties.
func (k *kafka) properties(t *testing.T, user string) string {
	return writeLines(t, "client.properties", slices.Concat([]string{"bootstrap.servers=" + strings.Join(k.secured, ",")}, k.security, loginOf(user))...)
}

// addUser creates a user with ACLs. Each is a resource type, a name and operations, such as "topic
// orders read,write". A name that ends in * is a prefix.
func (k *kafka) addUser(t *testing.T, user string, acls ...string) {
	t.Helper()
	for _, acl := range acls {
		k.addACL(t, user, kmsg.ACLPermissionTypeAllow, acl)
	}
	// The password comes last, so a broker that takes it has the ACLs too.
	k.setPassword(t, user)
	for _, addr := range k.secured {
		file := k.properties(t, user)
		wait.For(t, patience, "the login of "+user, func() error {
			_, err := troupe(t, "topic", "list", "-b", addr, "--command-config", file)
			return err
		})
	}
}

func (k *kafka) addACL(t *testing.T, user string, permission kmsg.ACLPermissionType, acl string) {
	t.Helper()
	fields, q := strings.Fields(acl), kmsg.NewPtrCreateACLsRequest()
	resource, err := kmsg.ParseACLResourceType(fields[0])
	must(t, err)
	name, pattern := fields[1], kmsg.ACLResourcePatternTypeLiteral
	if prefix, isPrefix := strings.CutSuffix(name, "*"); isPrefix && prefix != "" {
		name, pattern = prefix, kmsg.ACLResourcePatternTypePrefixed
	}
	for word := range strings.SplitSeq(fields[2], ",") {
		operation, err := kmsg.ParseACLOperation(word)
		must(t, err)
		q.Creations = append(q.Creations, kmsg.CreateACLsRequestCreation{ResourceType: resource, ResourceName: name, ResourcePatternType: pattern,
			Principal: "User:" + user, Host: "*", Operation: operation, PermissionType: permission})
	}
	r, err := q.RequestWith(bounded(t), k.client(t))
	must(t, err)
	for _, one := range r.Results {
		must(t, kerr.ErrorForCode(one.ErrorCode))
	}
}

// mirrorRights are all that the manual asks for.
var mirrorRights = []string{"topic * read,describe-configs", "group * describe", "cluster kafka-cluster describe", "transactional-id * describe"}

func (k *kafka) deleteTopic(t *testing.T, topic string) {
	t.Helper()
	_, err := k.admin(t).DeleteTopic(bounded(t), topic)
	must(t, err)
}

func (k *kafka) deleteRecords(t *testing.T, topic string, before int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, before, -1)
	admin := k.admin(t)
	wait.For(t, patience, "the deletion of records", func() error {
		deleted, err := admin.DeleteRecords(bounded(t), offsets)
		return errors.Join(err, deleted.Error())
	})
}
