//go:build integration

package kafkaimage

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/kafkatools"
	"github.com/troupe-broker/troupe/node"
)

// service is a container. Its variables, mount points and files ("PATH=CONTENT") are separated by
// blanks. A | in a file stands for a line end.
type service struct{ env, mounts, files string }

func (s service) create(t *testing.T) *container {
	root, table := t.TempDir(), "1 0 0:1 / / rw - overlay overlay rw\n"
	for point := range strings.FieldsSeq(s.mounts) {
		point, options, _ := strings.Cut(point+":rw", ":")
		table += fmt.Sprintf("2 1 8:1 /volume %s %s - ext4 /dev/sda rw\n", point, options)
	}
	for file := range strings.FieldsSeq(s.files) {
		name, content, _ := strings.Cut(file, "=")
		if err := os.MkdirAll(filepath.Dir(root+name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+name, []byte(strings.ReplaceAll(content, "|", "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return newContainer(root, strings.Fields("TROUPE_HTTP_LISTENER=localhost:0 "+s.env), table)
}

// describe returns the broker's facts or the error, without the container's root.
func describe(c *container, line startLine) string {
	b, err := c.configure(line)
	if err != nil {
		return "refused: " + strings.ReplaceAll(err.Error(), c.root, "")
	}
	config := b.Config
	text := fmt.Sprintf("node=%d data=%s cluster=%s secret=%t id=%s ", config.ID, config.Data, config.Cluster.Listen,
		config.Cluster.Secret != "", config.NewClusterID)
	for _, l := range config.Listeners {
		text += fmt.Sprintf("%s://%s>%s:%d ", l.Protocol, l.Address, l.Advertised.Host, l.Advertised.Port)
	}
	for _, u := range b.users {
		text += u.Name + "/" + u.Mechanism + " "
	}
	return strings.ReplaceAll(text+strings.Join(config.Notes, "\n"), c.root, "")
}

const (
	threeVoters = "KAFKA_NODE_ID=1 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093,3@c:9093 "
	saslFile    = "server.properties=listeners=SASL_PLAINTEXT://:9092|sasl.enabled.mechanisms=SCRAM-SHA-256"
	zooKeeper   = "KAFKA_ZOOKEEPER_CONNECT=z:2181 "
)

func TestContainersBecomeBrokers(t *testing.T) {
	for _, test := range []struct {
		service
		want string
	}{
		{service{}, "node=1 data=/var/lib/troupe/troupe-data cluster= secret=false id= PLAINTEXT://:9092>:0 "},
		{service{env: "CLUSTER_ID=abc"}, "id=abc "},
		{service{env: "CLUSTER_ID=a.b"}, `the cluster ID "a.b" is ignored`},

		{service{mounts: "/var/lib/kafka"}, "data=/var/lib/kafka/data/troupe-data "},
		{service{mounts: "/tmp /bitnami", files: "/bitnami/kafka/data/.gitkeep="},
			"data=/bitnami/kafka/data/troupe-data "},
		{service{mounts: "/kafka"}, "data=/kafka/kafka-logs/troupe-data "},
		{service{mounts: "/tmp"}, "data=/tmp/kraft-combined-logs/troupe-data "},
		{service{mounts: "/kafka:ro"}, "data=/var/lib/troupe/troupe-data "},
		{service{mounts: "/bitnami /kafka", files: "/kafka/kafka-logs/troupe-data/format="},
			"data=/kafka/kafka-logs/troupe-data "},
		{service{env: "KAFKA_LOG_DIRS=/data", mounts: "/data", files: "/data/format="}, "data=/data "},
		{service{env: "KAFKA_LOG_DIRS=/a,/b"}, "all data is kept in /a"},
		{service{env: "KAFKA_LOG_DIRS=/tmp/logs", mounts: "/var/lib/kafka/data"}, "the volume at /var/lib/kafka/data stays empty"},
		{service{mounts: "/bitnami", files: "/bitnami/kafka/data/meta.properties="}, "refused: /bitnami/kafka/data has Kafka's own files"},
		{service{mounts: "/kafka", files: "/kafka/kafka-logs-ab12/meta.properties="}, "from-kafka.md"},
		{service{env: "KAFKA_LOG_DIRS=/a,/b", files: "/b/meta.properties="}, "refused: /b has Kafka's own files"},

		{service{env: "KAFKA_ADVERTISED_HOST_NAME=h KAFKA_PORT=9094"}, "PLAINTEXT://:9094>h:9094 "},
		{service{env: "KAFKA_ADVERTISED_HOST_NAME=h KAFKA_ADVERTISED_PORT=1 KAFKA_PORT=tcp://10.0.0.1:2"}, "PLAINTEXT://:9092>h:1 "},
		{service{env: "KAFKA_ADVERTISED_HOST_NAME=h KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://o:1"}, "PLAINTEXT://0.0.0.0:1>o:1 "},
		{service{env: "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://o:1"}, "PLAINTEXT://:9092>o:1 "},
		{service{env: "KAFKA_ADVERTISED_HOST_NAME=h", files: "/var/run/docker.sock="}, "Docker does not name the published port"},
		{service{env: "HOSTNAME_COMMAND=uname KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://_{HOSTNAME_COMMAND}:1"}, ">" + system(t) + ":1 "},
		{service{env: "HOSTNAME_COMMAND=false"}, "refused: HOSTNAME_COMMAND has failed"},
		{service{env: "CUSTOM_INIT_SCRIPT=true"}, "refused: CUSTOM_INIT_SCRIPT"},

		{service{env: zooKeeper + "KAFKA_BROKER_ID=-1"}, "node=1 "},
		{service{env: zooKeeper + "KAFKA_BROKER_ID=2"}, "KAFKA_CONTROLLER_QUORUM_VOTERS=2@localhost:9099"},
		{service{env: zooKeeper + "KAFKA_BROKER_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=2@localhost:9099"}, "node=2 "},
		{service{env: zooKeeper + "KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR=2"}, "KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9099"},
		{service{env: zooKeeper + threeVoters + "KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093"}, "cluster=:9093 secret=true "},
		{service{env: threeVoters + "KAFKA_NODE_ID=4 KAFKA_PROCESS_ROLES=broker"}, "cluster=:6222 secret=true "},
		{service{env: "KAFKA_NODE_ID=2 KAFKA_PROCESS_ROLES=broker KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1"}, "refused: process.roles=broker"},

		// No security setting is dropped.
		{service{env: threeVoters + "KAFKA_LISTENERS=SASL_PLAINTEXT://:9092,CONTROLLER://:9093 KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256"},
			"text in TROUPE_CLUSTER_SECRET"},
		{service{env: threeVoters + "KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 " +
			"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:SASL_PLAINTEXT"}, "text in TROUPE_CLUSTER_SECRET"},
		{service{env: threeVoters + "KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 KAFKA_AUTHORIZER_CLASS_NAME=acl"},
			"text in TROUPE_CLUSTER_SECRET"},
		{service{files: "/mnt/shared/config/" + saslFile}, "SASL_PLAINTEXT://:9092"},
		{service{files: "/opt/kafka_2.13-2.8.1/config/" + saslFile}, "SASL_PLAINTEXT://:9092"},
		{service{files: "/bitnami/kafka/config/kraft/" + saslFile}, "SASL_PLAINTEXT://:9092"},
		{service{env: "KAFKA_NODE_ID=7", files: "/opt/kafka/config/server.properties=#none /etc/kafka/" + saslFile}, "node=7 "},
		{service{env: "KAFKA_CFG_NODE_ID=7", files: "/bitnami/kafka/config/" + saslFile}, "SASL_PLAINTEXT://:9092"},
		{service{env: "KAFKA_CFG_LISTENERS=PLAINTEXT://:9092", files: "/bitnami/kafka/config/" + saslFile},
			"refused: a variable changes listeners"},
		{service{env: "KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://a:9092", files: "/bitnami/kafka/config/" + saslFile},
			"refused: a variable changes listeners"},
		{service{files: "/mnt/shared/config/" + saslFile + " /etc/kafka/" + saslFile},
			"only one configuration file is read"},
		{service{files: confluentTemplate + "="}, "refused: " + confluentTemplate},
		{service{env: "KAFKA_CFG_LISTENERS=SSL://:9092"}, "refused: "},
		{service{env: "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:9092 KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN",
			files: "/opt/bitnami/kafka/config/kafka_jaas.conf=Other{a.B|required;};"}, "/opt/bitnami/kafka/config/kafka_jaas.conf"},
		{service{env: "KAFKA_CFG_LISTENERS=SASL_PLAINTEXT://:9092 KAFKA_CFG_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512 " +
			"KAFKA_CLIENT_USERS=a,b KAFKA_CLIENT_PASSWORDS=1,2"}, ">:0 a/SCRAM-SHA-512 b/SCRAM-SHA-512 "},
	} {
		if got := describe(test.create(t), startLine{}); !strings.Contains(got, test.want) {
			t.Errorf("%+v gives\n%s\nwant %q", test.service, got, test.want)
		}
	}
}

func system(t *testing.T) string {
	name, err := exec.Command("uname").Output()
	if err != nil {
		t.Skip("the image has a shell, and this system has none")
	}
	return strings.TrimSpace(string(name))
}

func TestServerStartReadsItsFileAndOverrides(t *testing.T) {
	line, err := parseStartLine([]string{"/my/server.properties", "--override", "node.id=4", "--override=log.dirs=/x"})
	if err != nil {
		t.Fatal(err)
	}
	for env, want := range map[string]string{
		"KAFKA_NODE_ID=2":                   "node=4 data=/x/troupe-data cluster= secret=false id= SASL_PLAINTEXT://:9092",
		"KAFKA_LISTENERS=PLAINTEXT://:9092": "refused: a variable changes listeners",
	} {
		if got := describe(service{env: env, files: "/my/" + saslFile}.create(t), line); !strings.HasPrefix(got, want) {
			t.Errorf("%s gives %s, want %s", env, got, want)
		}
	}
	if _, err := parseStartLine([]string{"file", "--password=secret"}); err == nil ||
		strings.Contains(err.Error(), "secret") {
		t.Errorf("an unknown flag gives %v", err)
	}
}

func TestFormatPassesItsUsersToTheFirstStart(t *testing.T) {
	c := service{env: "CLUSTER_ID=other", mounts: "/var/lib/kafka/data"}.create(t)
	format := func(args ...string) error {
		return c.runStorage(append([]string{"format", "-t", "id"}, args...), io.Discard)
	}
	for _, wrong := range []string{"PLAIN=[name=a,password=secret]", "SCRAM-SHA-256=[name=a]", "SCRAM-SHA-256=[name=a,password=x,secret]",
		"SCRAM-SHA-256=[name=a,password=secret,iterations=5]", "SCRAM-SHA-256=[name=a,saltedpassword=secret]"} {
		if err := format("--add-scram", wrong); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s gives %v", wrong, err)
		}
	}
	if err := format("--unknown"); err == nil || !strings.Contains(err.Error(), "--unknown") {
		t.Errorf("an unknown flag gives %v", err)
	}
	if err := format("-g", "-S", `SCRAM-SHA-256=[name="a",password=secret]`, "--add-scram=SCRAM-SHA-512=[name=b,salt=c2FsdA==,saltedpassword=cA==]"); err != nil {
		t.Fatal(err)
	}
	if stored, _ := os.ReadFile(c.path("/var/lib/kafka/data/" + formattedFile)); strings.Contains(string(stored),
		"secret") {
		t.Errorf("the password is stored: %s", stored)
	}
	if got := describe(c, startLine{}); !strings.Contains(got, "id=id PLAINTEXT://:9092>:0 a/SCRAM-SHA-256 b/SCRAM-SHA-512 ") {
		t.Error(got)
	}
}

func TestBitnamisCertificatesAreRequiredOfClients(t *testing.T) {
	const certs = "/bitnami/kafka/config/certs/"
	c := service{env: "KAFKA_CFG_LISTENERS=SSL://:9092", files: certs + "README="}.create(t)
	create := exec.Command("sh", "-c", "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kafka "+
		"-keyout kafka.keystore.key -out kafka.keystore.pem && cp kafka.keystore.pem kafka.truststore.pem")
	create.Dir = c.path(certs)
	if out, err := create.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	b, err := c.configure(startLine{})
	if err != nil {
		t.Fatal(err)
	}
	if got := b.Config.Layers().Text("ssl.client.auth"); got != "required" {
		t.Errorf("ssl.client.auth is %s", got)
	}
}

func TestInitScriptsRunBeforeTheFirstStartOnly(t *testing.T) {
	const failing = "/docker-entrypoint-initdb.d/topics.sh=false"
	p := Program{Serve: func(*Broker) bool { return true }}
	if err := p.serve(service{files: failing}.create(t), startLine{}); !strings.Contains(fmt.Sprint(err), "topics.sh") {
		t.Errorf("the first start gives %v", err)
	}
	used := service{files: failing + " /var/lib/troupe/troupe-data/format="}
	if err := p.serve(used.create(t), startLine{}); err != nil {
		t.Errorf("a later start gives %v", err)
	}
}

func TestTopicsOfTheVariable(t *testing.T) {
	c := newContainer("", []string{"KAFKA_CREATE_TOPICS=\"a:3:1:compact, b,\n c:2:1,d:x:1,\""}, "")
	topics, notes := c.takeTopics()
	if len(topics) != 3 || *topics[0].configs["cleanup.policy"] != "compact" || topics[1].partitions != -1 ||
		topics[2].name != "c" {
		t.Errorf("the topics are %+v", topics)
	}
	if len(notes) != 1 || !strings.Contains(notes[0], `"d:x:1"`) {
		t.Errorf("the notes are %q", notes)
	}
	c = newContainer("", []string{"KAFKA_CREATE_TOPICS=a:1:1:compact,delete;b:1:1", "KAFKA_CREATE_TOPICS_SEPARATOR=;"}, "")
	if topics, _ := c.takeTopics(); len(topics) != 2 || *topics[0].configs["cleanup.policy"] != "compact,delete" {
		t.Errorf("the topics are %+v", topics)
	}
}

func TestProductionImageRefusesToIgnoreVolumesAndLogins(t *testing.T) {
	const jaas = "/opt/bitnami/kafka/config/kafka_jaas.conf"
	const names = "KAFKA_OPTS=-Djava.security.auth.login.config=" + jaas
	for s, want := range map[service]struct {
		refusal string
		notes   int
	}{
		{mounts: "/var/lib/troupe /tmp", env: zooKeeper}:                {},
		{mounts: "/var/lib/troupe /bitnami"}:                            {refusal: "/bitnami would stay empty"},
		{files: jaas + "="}:                                             {refusal: jaas + " is not read"},
		{files: jaas + "=", env: names}:                                 {},
		{files: "/etc/kafka/" + saslFile}:                               {refusal: "logins would not apply"},
		{env: "KAFKA_CREATE_TOPICS=a:1:1 KAFKA_ADVERTISED_HOST_NAME=h"}: {notes: 2},
		{env: zooKeeper + "KAFKA_BROKER_ID=3"}:                          {notes: 1},
	} {
		c, config := s.create(t), &node.Config{Data: "/var/lib/troupe/troupe-data"}
		err := c.check(config, node.Sources{Env: c.environ()})
		if (err == nil) != (want.refusal == "") || (err != nil && !strings.Contains(err.Error(), want.refusal)) ||
			len(config.Notes) != want.notes {
			t.Errorf("%+v gives the error %v and the notes %q, want %+v", s, err, config.Notes, want)
		}
	}
}

func TestImageLinksEveryTool(t *testing.T) {
	script, err := os.ReadFile("../../deploy/kafka-image/install")
	if err != nil {
		t.Fatal(err)
	}
	words := regexp.MustCompile(`[\w-]+`).FindAllString(string(script), -1)
	for _, name := range kafkatools.Names() {
		if !slices.Contains(words, strings.TrimPrefix(name, "kafka-")) {
			t.Errorf("the image has no link for %s", name)
		}
	}
}
