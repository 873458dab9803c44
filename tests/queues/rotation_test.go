//go:build integration

package queues

import (
	"context"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestBacklogOnOneNode has three partitions on three nodes, and jobs only in partition 0.
func TestBacklogOnOneNode(t *testing.T) {
	t.Parallel()
	places := []broker.Place{{Data: t.TempDir()}, {Data: t.TempDir()}, {Data: t.TempDir()}}
	s := checkLogsAtEnd(t, broker.NewCluster(t, places, quick...))
	for name, run := range map[string]func(q *queue){
		"one node at a time": emptyNodesDoNotWait,
		"all nodes at once":  emptyNodesWaitForOtherClients,
		"librdkafka": func(q *queue) {
			long.Skip(q.T)
			worksOffBacklog(q, servers.ConfluentPython(q.T), "testdata/timed_worker.py")
		},
		"Java": func(q *queue) {
			long.Skip(q.T)
			worksOffBacklog(q, filepath.Join(broker.KafkaTools(q.T), "kafka-run-class.sh"), "testdata/TimedWorker.java")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			q := s.nameQueue(t)
			q.set("share.auto.offset.reset=earliest", "share.delay.max.ms="+hour, "share.priority.enable=true")
			q.id = q.createTopic(q.topic, 3)
			q.leaderOf(q.topic, 0)
			run(q)
		})
	}
}

// sessionsOf returns a member's sessions at the leaders of partitions 0 and 1.
func (q *queue) sessionsOf(software string) (full, empty *member) {
	leaders, _, err := broker.Topic(q.limited(), q.client, q.topic)
	q.must(err)
	open := func(partition int32) *member {
		m, err := q.dial(leaders[partition])
		q.must(err)
		m.name = "the member"
		m.partitions = []int32{partition}
		q.must(m.send(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: software, ClientSoftwareVersion: "1"}))
		_ = m.receive(&kmsg.ApiVersionsResponse{}) // its header is shorter than receive expects
		wait.For(q, patience, "the session is open", func() error { return m.fetch(1, time.Second/10).err })
		return m
	}
	return open(0), open(1)
}

// waitsOut reports whether a fetch lasts for its longest wait.
func (m *member) waitsOut(longest time.Duration) bool {
	began := time.Now()
	m.must(m.fetch(1, longest).err)
	return time.Since(began) >= longest
}

func emptyNodesDoNotWait(q *queue) {
	full, empty := q.sessionsOf("librdkafka")
	q.produce(append(jobs(80), jobs(10, "troupe-delay-ms="+hour)...)...)
	for i := range int64(80) {
		full.next(1)
		if i == 40 {
			time.Sleep(time.Second) // a long job
		}
		full.acknowledge(one(i, accept))
		if empty.waitsOut(patience) {
			q.Fatalf("after job %d the empty node holds the fetch", i)
		}
	}
	full.getsNothing()
	wait.Until(q, patience, "the empty node waits", func() bool { return empty.waitsOut(time.Second / 10) })
	for _, m := range []*member{full, empty, full, empty} {
		if !m.waitsOut(time.Second / 10) {
			q.Fatal("a fetch ends early, although all jobs are delayed")
		}
	}
	wait.Until(q, patience, "a new job ends the wait at another node", func() bool {
		full.collectAll()
		q.produce(job("", "troupe-delay-ms=200"))
		return !empty.waitsOut(5 * time.Second)
	})
}

// collectAll fetches until a fetch has waited in vain.
func (m *member) collectAll() {
	for len(m.fetch(plenty, time.Second/10).acquired) > 0 {
	}
}

func emptyNodesWaitForOtherClients(q *queue) {
	full, empty := q.sessionsOf("kgo")
	q.produce(jobs(10)...)
	for range 3 {
		full.next(1)
		if !empty.waitsOut(time.Second / 10) {
			q.Fatal("a fetch ends early")
		}
	}
}

// worksOffBacklog gives a worker excerpts of each codec, from a transaction. The worker has the
// time for less than a third of the waits at empty nodes.
func worksOffBacklog(q *queue, program, source string) {
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(),
		kgo.Lz4Compression(), kgo.ZstdCompression()} {
		producer := q.newProducer(kgo.ProducerBatchCompression(codec), kgo.TransactionalID(q.group))
		q.must(producer.BeginTransaction())
		q.produceWith(producer, scatteredJobs(200)...)
		q.must(producer.EndTransaction(q.limited(), kgo.TryCommit))
		q.setTopic("message.timestamp.type=LogAppendTime")
	}
	ctx, cancel := context.WithTimeout(q.Context(), 3*patience)
	defer cancel()
	worker := exec.CommandContext(ctx, program, source, q.Node(1).Addr, q.topic, q.group,
		"1000", "0", "10", "3000")
	worker.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if out, err := worker.CombinedOutput(); err != nil {
		q.Fatalf("the worker has ended with %v:\n%s", err, out)
	}
	q.awaitProgress(1005, 0)
}
