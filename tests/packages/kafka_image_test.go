//go:build integration

package packages

import (
	"fmt"
	"strings"
	"testing"
)

func TestContainersFromComposeFiles(t *testing.T) {
	p := newPodman(t)
	// with runs a test on a file of testdata/compose. up starts it anew, with its volumes.
	with := func(name string, test func(t *testing.T, compose string, up func())) {
		p.each(t, name, func(t *testing.T) {
			compose := fmt.Sprintf(`docker-compose --file "$TESTDATA/compose/%s.yaml" --project-name %[1]s `, name)
			test(t, compose, func() {
				p.run(t, compose+"down 2>&1; "+compose+"up --detach 2>&1")
				p.awaitHealthy(t, "$("+compose+"ps --all --quiet | xargs podman inspect --format '{{.Name}}' | grep kafka)")
			})
		})
	}
	const readBack = "kcat -b 127.0.0.1:9092 -C -t greetings -e -q"

	with("apache", func(t *testing.T, compose string, up func()) {
		up()
		p.expect(t, "podman wait apache-init-1", "0\n")
		p.expect(t, "round-trip 127.0.0.1:9092", "first\nhello\n")
		up()
		p.expect(t, readBack+" -c 2", "first\nhello\n")
		p.expect(t, compose+"exec -T kafka kafka-cluster cluster-id --bootstrap-server kafka:19092", "Cluster ID: 4L6g3nShT-eMCtK--X86sw\n")
	})
	with("cluster", func(t *testing.T, compose string, up func()) {
		up()
		p.expect(t, "round-trip 127.0.0.1:9092", "hello\n")
		up()
		p.expect(t, readBack, "hello\n")
		p.expect(t, compose+"exec -T kafka1 kafka-broker-api-versions --bootstrap-server kafka1:19092 | grep -c id:", "3\n")
		contains(t, p.run(t, compose+"logs kafka2"), "the nodes have no secret")
	})
	with("wurstmeister", func(t *testing.T, compose string, up func()) {
		published := "$(" + compose + "port kafka 9092 | sed 's/.*:/127.0.0.1:/')"
		up()
		p.expect(t, "round-trip "+published, "hello\n")
		up()
		p.expect(t, "kcat -C -t greetings -e -q -b "+published, "hello\n")
		contains(t, p.run(t, "troupe topic describe users -b "+published), "compact")
		contains(t, p.run(t, "kcat -L -b "+published), `"users" with 3 partitions`)
		p.run(t, compose+"up --detach --scale kafka=2 2>&1")
		p.await(t, compose+"logs | grep 'this service is scaled'")
	})
	with("bitnami", func(t *testing.T, _ string, up func()) {
		up()
		for _, login := range []string{"PLAIN anna a1", "SCRAM-SHA-256 anna a1", "SCRAM-SHA-512 ben b2"} {
			p.run(t, kcatLogin(login))
		}
		refused(t, p.script(kcatLogin("SCRAM-SHA-512 ben a1")), "Authentication failed")
		refused(t, p.script("kcat -L -m 2 -b 127.0.0.1:9092"), "Failed to acquire metadata")
	})
	with("mounted", func(t *testing.T, _ string, up func()) {
		up()
		p.run(t, kcatLogin("SCRAM-SHA-512 admin secret"))
		refused(t, p.script("kcat -L -m 2 -b 127.0.0.1:9092"), "Failed to acquire metadata")
		refused(t, p.script("troupe ready $(podman inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' mounted-kafka-1):9644"),
			"connection refused")
	})

	for arguments, message := range map[string]string{
		"-e KAFKA_BROKER_ID=2 -e KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181 troupe-kafka": "KAFKA_CONTROLLER_QUORUM_VOTERS=",
		"-e KAFKA_PROCESS_ROLES=controller troupe-kafka":                              "controller alone",
		"troupe-kafka kafka-topics.sh --zookeeper zookeeper:2181 --list":              "--bootstrap-server",
		"troupe-kafka redpanda start --smp 1":                                         "Redpanda's image",
		"troupe-kafka bin/kafka-server-start.sh config/server.properties":             "Strimzi's image",
		"troupe-kafka /opt/kafka/bin/connect-distributed.sh":                          "does not have connect-distributed",
	} {
		p.each(t, message, func(t *testing.T) { refused(t, p.script("podman run "+arguments), message) })
	}
}

// kcatLogin returns a command that logs in with "MECHANISM USER PASSWORD".
func kcatLogin(login string) string {
	words := strings.Fields(login)
	return fmt.Sprintf("kcat -L -m 5 -b 127.0.0.1:9092 -X security.protocol=SASL_PLAINTEXT "+
		"-X sasl.mechanism=%s -X sasl.username=%s -X sasl.password=%s", words[0], words[1], words[2])
}

func TestContainersOfTestcontainers(t *testing.T) {
	p := newPodman(t)
	for _, module := range []struct {
		name, command string
		starts        int
	}{
		{"Java", `java -XX:TieredStopAtLevel=1 -cp "$(<"$TOOLS/classpath")" "$TESTDATA/testcontainers/Modules.java"`, 3},
		{"Go", `"$TOOLS/go-module"`, 1},
		{"Python", `"$TOOLS/venv/bin/python" "$TESTDATA/testcontainers/modules.py"`, 2},
		{"Node", `NODE_PATH=$TOOLS/node_modules node "$TESTDATA/testcontainers/modules.cjs"`, 2},
	} {
		p.each(t, module.name, func(t *testing.T) {
			p.expect(t, module.command,
				strings.Repeat("hello\n", module.starts))
		})
	}

	// The other modules' steps are replayed: a shell waits for a script, and that starts the broker.
	const flags = "-p 9092:9092 -e KAFKA_LISTENERS=PLAINTEXT://:9092,BROKER://:9093,CONTROLLER://:9094, " +
		"-e KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT, " +
		"-e KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER -e KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094 -e KAFKA_BROKER_ID=1"
	const advertise = "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9092,BROKER://localhost:9093,\n"
	for _, module := range []struct{ name, user, script, line string }{
		{".NET for Confluent", "0", "echo > /etc/confluent/docker/ensure; echo clientPort=2181 > zookeeper.properties\n" +
			"zookeeper-server-start zookeeper.properties &\n" + advertise + "exec /etc/confluent/docker/run", "[KafkaServer id=1] started"},
		{".NET for Apache", "0", advertise + "exec /etc/kafka/docker/run", "Transitioning from RECOVERY to RUNNING"},
		{"Rust", "1000", advertise + "/etc/kafka/docker/run", "Kafka Server started"},
	} {
		p.each(t, module.name, func(t *testing.T) {
			p.run(t, fmt.Sprintf(`podman run --detach --name kafka --user %s %s --entrypoint bash troupe-kafka \
				-c 'until [ -f /opt/kafka/start.sh ]; do sleep 0.1; done; bash /opt/kafka/start.sh'
				podman exec kafka sh -c 'echo "$0" >/opt/kafka/new; mv /opt/kafka/new /opt/kafka/start.sh' '%s'`, module.user, flags, module.script))
			p.await(t, fmt.Sprintf("podman logs kafka 2>/dev/null | grep -F '%s'", module.line))
			p.expect(t, "round-trip 127.0.0.1:9092", "hello\n")
		})
	}
}
