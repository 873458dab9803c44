//go:build integration

package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/peers/warm"
	"github.com/troupe-broker/troupe/tests/wire"
)

// TestLastingFaultsOnKafka measures a warm Apache Kafka with the same faults, disks, network and
// clients as Troupe. Kafka does not sync before it acknowledges, so the faults of syncs also run
// with a topic that does.
func TestLastingFaultsOnKafka(t *testing.T) {
	skipUnlessAtLength(t)
	t.Setenv("KAFKA_VERSION", "4.3.1") // lasting.tmpl names it
	runTool(t, kafkaScript, "install")
	isolate(t, func() {
		s, pids := startKafka(t)
		warmUp := warmKafka(t, s, pids)
		t.Log("Kafka ", warmUp)
		for _, name := range []string{"slow", "slow-syncing", "hang", "hang-syncing", "cut", "device"} {
			t.Run(name, func(t *testing.T) {
				fault, syncing := strings.CutSuffix(name, "-syncing")
				title, settings := "Kafka", []string(nil)
				if syncing {
					title, settings = "Kafka, syncing", []string{"flush.messages=1"}
				}
				r := lastingFaults[lastingIndex(fault)].measureDuring(t, startApps(t, s, name, settings...))
				r.WarmUp = &warmUp
				r.report(t, title)
			})
		}
	})
}

const kafkaScript = "../peers/kafka"

// kafkaProperties takes the node's ID, its host, the voters and the data directory.
const kafkaProperties = `process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://%[2]s:9092,CONTROLLER://%[2]s:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=%s
log.dirs=%s
min.insync.replicas=2
auto.create.topics.enable=false
`

// startKafka starts three nodes, with the heap and the collector of Kafka's own start script.
func startKafka(t *testing.T) (s *site, pids []int) {
	s = &site{Cluster: &broker.Cluster{}, disks: newDisks(t, 3, 2048, true), wire: wire.New(t, 3), isKafka: true}
	interceptSyncs(t, s.disks)
	voters := fmt.Sprintf("1@%s:9093,2@%s:9093,3@%s:9093", s.wire.Addr(1), s.wire.Addr(2), s.wire.Addr(3))
	var commands []*exec.Cmd
	for i, d := range s.disks {
		host, file := s.wire.Addr(i+1), filepath.Join(t.TempDir(), "server.properties")
		properties := fmt.Appendf(nil, kafkaProperties, i+1, host, voters, filepath.Join(d.dir, "data"))
		must(t, os.WriteFile(file, properties, 0o644))
		runTool(t, kafkaScript, "run", "-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool",
			"format", "-t", "dHJvdXBlLXBlZXJzLTAwMA", "-c", file)
		s.Nodes = append(s.Nodes, &broker.Broker{Addr: host + ":9092"})
		commands = append(commands, exec.CommandContext(t.Context(), "ip", "netns", "exec", s.wire.Netns(i+1),
			kafkaScript, "run", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
			"-XX:InitiatingHeapOccupancyPercent=35", "kafka.Kafka", file))
	}
	for i, c := range commands {
		log, err := os.Create(filepath.Join(cmp.Or(*logsDir, t.TempDir()), fmt.Sprintf("kafka-%d.log", i+1)))
		must(t, err)
		c.Stdout = log
		c.Stderr = log
		c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		must(t, errors.Join(c.Start(), log.Close()))
		t.Cleanup(func() { c.Wait() })
		pids = append(pids, c.Process.Pid)
	}
	return s, pids
}

// warmKafka writes and reads small records, by the rule of package warm.
func warmKafka(t *testing.T, s *site, pids []int) warm.Result {
	createTopic(t, s.Cluster, "warm", appPartitions)
	client := defaultClient(t, s.Cluster, kgo.DefaultProduceTopic("warm"), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ConsumerGroup("warm"), kgo.ConsumeTopics("warm"))
	defer client.Close()
	go func() {
		for !client.PollFetches(context.Background()).IsClientClosed() {
		}
	}()
	limit, err := warm.Limit()
	must(t, err)
	result, err := warm.Up(limit, func() (warm.Sample, error) {
		const requests = 1000
		meter := warm.StartMeter(pids...)
		for range requests {
			if err := client.ProduceSync(t.Context(), kgo.SliceRecord(id{}.value())).FirstErr(); err != nil {
				return warm.Sample{}, err
			}
		}
		return meter.Sample(requests), nil
	})
	must(t, err)
	return result
}
