//go:build integration

package packages

import (
	"fmt"
	"testing"
)

func TestContainersOfTheProductionImage(t *testing.T) {
	p := newPodman(t)
	p.expect(t, "podman image inspect troupe --format '{{.Config.User}} {{.Config.WorkingDir}} {{.Config.Entrypoint}} {{.Config.Cmd}}'",
		"65532:65532 /var/lib/troupe [/usr/bin/troupe] [server --config /etc/troupe/troupe.properties]\n")
	start := func(t *testing.T, flags, command string) {
		p.run(t, fmt.Sprintf("podman run --detach --name node %s troupe %s", flags, command))
		p.awaitHealthy(t, "node")
	}

	p.each(t, "arguments keep the listeners", func(t *testing.T) {
		start(t, "-p 9092:9092 -p 9644:9644 -e TROUPE_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9092", "server --set num.partitions=3")
		p.expect(t, "round-trip 127.0.0.1:9092; troupe ready 127.0.0.1:9644 >/dev/null", "hello\n")
		p.expect(t, `echo '{"value":"a","timestamp":'"$(date +%s000)"'}' | podman exec -i node troupe produce sorted --json --order-by-time -b localhost:9092 >/dev/null
			troupe consume sorted --from start --until-end -b 127.0.0.1:9092`, "a\n")
	})
	for _, flags := range []string{"--tmpfs /var/lib/troupe", "--user 1000", "--user 1000710000:0", "--user root",
		"-v new:/data -e TROUPE_LOG_DIRS=/data", "--read-only --read-only-tmpfs=false"} {
		p.each(t, flags, func(t *testing.T) { start(t, flags, "") })
	}
	p.each(t, "a directory of another user", func(t *testing.T) {
		refused(t, p.script(`mkdir -m 755 roots; podman run -v "$HOME/roots:/mnt" troupe server --data /mnt/data`),
			"the node runs as 65532:65532, and /mnt belongs to 0:0 with the mode 755")
	})
	p.each(t, "another published port", func(t *testing.T) {
		start(t, "-p 29092:9092 -e TROUPE_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:29092", "")
		const cause = "advertises 127.0.0.1:29092, which cannot be reached from here"
		refused(t, p.script("podman exec node troupe topic create orders -b localhost:9092"), cause)
		refused(t, p.script("echo a | podman exec -i node troupe produce orders --timeout 3s -b localhost:9092"), cause)
		contains(t, p.run(t, "podman exec node troupe doctor -b localhost:9092 || true"), "answers at the bootstrap address, but advertises")
	})
	p.each(t, "a random port after a restart", func(t *testing.T) {
		p.run(t, "podman run --detach --name node -p 9092 troupe server --listeners PLAINTEXT://:9092 --advertise-from /advertised")
		for _, host := range []string{"127.0.0.7", "127.0.0.8"} {
			p.run(t, "sleep 1; echo PLAINTEXT://"+host+":9092 >advertised; podman cp advertised node:/advertised")
			p.await(t, "podman exec node troupe node list -b localhost:9092 | grep -F "+host)
			p.run(t, "podman restart node")
		}
	})
	p.each(t, "a file for Kafka's image", func(t *testing.T) {
		p.run(t, "echo listeners=SASL_PLAINTEXT://:9092 >server.properties")
		for flags, loss := range map[string]string{
			"-v data:/var/lib/kafka/data":                                       "the volume at /var/lib/kafka/data would stay empty",
			`-v "$HOME/server.properties:/mnt/shared/config/server.properties"`: "server.properties is not read",
		} {
			refused(t, p.script("podman run "+flags+" troupe"), loss)
		}
		start(t, "-e KAFKA_BROKER_ID=2 -e KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181 -e CLUSTER_ID=4L6g3nShT-eMCtK--X86sw", "")
		contains(t, p.run(t, "podman logs node 2>&1"), "a cluster of its own", "use the image troupe-kafka",
			"CLUSTER_ID: it is ignored")
	})
	p.each(t, "the Compose file", func(t *testing.T) {
		p.run(t, `sed '/^  build:/,/dockerfile:/c\  image: troupe' "$TESTDATA/../../../deploy/compose.yaml" >compose.yaml
			TROUPE_CLUSTER_SECRET='the secret of the test' docker-compose up --wait 2>&1`)
		p.expect(t, "round-trip 127.0.0.1:9093", "hello\n")
		contains(t, p.run(t, "podman logs troupe-connect-1"), "ready url=http://connect:8083 ")
	})
}
