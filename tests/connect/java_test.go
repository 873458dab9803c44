//go:build integration

package connect

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// javaPatience is how long a test waits for a JVM on a busy machine.
const javaPatience = 5 * time.Minute

const (
	jsonConverter   = "org.apache.kafka.connect.json.JsonConverter"
	stringConverter = "org.apache.kafka.connect.storage.StringConverter"
	// javasNulls is a default of Java, which Troupe applies only on request.
	javasNulls = "value.converter.replace.null.with.default=true"
)

// workerProperties writes the file of a distributed Java worker, which Troupe's worker reads too.
func workerProperties(t *testing.T, brokers, address string) string {
	lines := []string{"bootstrap.servers=" + brokers, "listeners=http://" + address, "group.id=java", "plugin.path=" + servers.DebeziumPlugins(t),
		"plugin.discovery=service_load", "key.converter=" + jsonConverter, "value.converter=" + jsonConverter, "offset.flush.interval.ms=1000",
		"offset.storage.partitions=1", "status.storage.partitions=1", javasNulls}
	for _, store := range []string{"config", "offset", "status"} {
		lines = append(lines, store+".storage.topic=java-"+store, store+".storage.replication.factor=1")
	}
	path := filepath.Join(t.TempDir(), "connect-distributed.properties")
	must(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600))
	return path
}

// startJavaCluster starts a distributed worker of Java's Connect, with Debezium's connectors.
func startJavaCluster(t *testing.T, brokers string) workerProcess {
	address, run := freeAddress(t), filepath.Join(broker.KafkaTools(t), "run-connect.sh")
	properties := workerProperties(t, brokers, address)
	p := startProcess(t, func() *exec.Cmd {
		return exec.Command(run, "org.apache.kafka.connect.cli.ConnectDistributed", properties)
	})
	return workerProcess{p, awaitREST(t, address)}
}

// startSuccessor starts a worker of Troupe from the properties of a Java worker.
func startSuccessor(t *testing.T, brokers, dir string) workerProcess {
	address := freeAddress(t)
	properties := workerProperties(t, brokers, address)
	p := startProcess(t, func() *exec.Cmd {
		return broker.Command(t, "connect", "worker", properties, "--group", "troupe-connect", "-b", brokers, "--allow-dir", dir)
	})
	return workerProcess{p, awaitREST(t, address)}
}

func startBroker(t *testing.T, partitions int) *broker.Broker {
	b := broker.New(t, t.TempDir(), "--set", "group.initial.rebalance.delay.ms=0", "--set", fmt.Sprint("num.partitions=", partitions))
	b.Start()
	return b
}

// awaitSQL waits until a query has a result. It fails at once if a task of a Java worker has.
func awaitSQL(t *testing.T, p *servers.Postgres, java *client.Client, query, want string) {
	t.Helper()
	conn := p.Connect(t, "postgres")
	wait.Equal(t, javaPatience, "", func() string {
		var got string
		err := conn.QueryRow(t.Context(), "SELECT ("+query+")::text").Scan(&got)
		if got == want {
			return ""
		}
		time.Sleep(400 * time.Millisecond)
		all, _ := java.List(t.Context()) // it is tried again
		for _, c := range all {
			for _, task := range c.Status.Tasks {
				if task.State == "FAILED" {
					t.Fatalf("%s: %s", c.Info.Name, task.Trace)
				}
			}
		}
		return fmt.Sprintf("%s gives %q (%v), want %q", query, got, err, want)
	})
}

// follower collects the committed records of the topics that match a pattern.
type follower struct {
	client  *kgo.Client
	records []*kgo.Record
}

func follow(t *testing.T, b *broker.Broker, pattern string) *follower {
	return &follower{client: b.NewClient(t, kgo.ConsumeRegex(), kgo.ConsumeTopics(pattern), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(500*time.Millisecond), kgo.FetchMaxWait(500*time.Millisecond))}
}

// read returns all records so far.
func (f *follower) read() []*kgo.Record {
	for f.client.BufferedFetchRecords() > 0 {
		f.records = append(f.records, f.client.PollFetches(context.Background()).Records()...)
	}
	return f.records
}
