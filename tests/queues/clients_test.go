//go:build integration

package queues

import (
	"bufio"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
)

// TestOtherClients gives each addition to unmodified share consumers.
func TestOtherClients(t *testing.T) {
	long.Skip(t)
	startNode(t, "group.share.heartbeat.interval.ms=500", "group.share.min.heartbeat.interval.ms=500").runAll(t, []scenario{
		{"Java", func(q *queue) {
			getsEachAddition(q, filepath.Join(broker.KafkaTools(q.T), "kafka-run-class.sh"), "testdata/Worker.java")
		}},
		{"librdkafka", func(q *queue) { getsEachAddition(q, servers.ConfluentPython(q.T), "testdata/worker.py") }},
	})
}

func withValue(value string, r *kgo.Record) *kgo.Record {
	r.Value = []byte(value)
	return r
}

// getsEachAddition runs a worker that rejects the value "reject", releases "retry" once, and
// accepts all else. It prints the offset, delivery count and time of each delivery.
func getsEachAddition(q *queue, program, source string) {
	const wait = 700 * time.Millisecond
	q.set(allAdditions...)
	q.set(fmt.Sprint("share.retry.backoff.ms=", wait.Milliseconds()))
	q.keepDeadLetters()
	q.produceWith(q.newProducer(kgo.ProducerBatchCompression(kgo.GzipCompression())),
		withValue("retry", job("a")), job("a"), aged(time.Minute, job("", "troupe-ttl-ms=1000")), withValue("reject", job("b")),
		job("", "troupe-delay-ms="+hour), job("", "troupe-priority=9"), job(""), job("", "troupe-priority=9"),
		job("", "troupe-priority=9"))

	worker := exec.CommandContext(q.limited(), program, source, q.Node(1).Addr, q.topic, q.group, "9")
	worker.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var log strings.Builder
	worker.Stderr = &log
	out, err := worker.StdoutPipe()
	q.must(err)
	q.must(worker.Start())
	var got []string
	times := map[string]time.Time{}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var name string
		var millis int64
		_, err = fmt.Sscan(lines.Text(), &name, &millis)
		q.must(err)
		got = append(got, name)
		times[name] = time.UnixMilli(millis)
		if name == "1#1" {
			times["written"] = time.Now().Truncate(time.Millisecond)
			q.produce(job("", fmt.Sprint("troupe-delay-ms=", wait.Milliseconds())))
		}
	}
	err = worker.Wait()
	if want := "5#1 7#1 8#1 0#1 3#1 6#1 0#2 1#1 9#1"; err != nil || strings.Join(got, " ") != want {
		q.Fatalf("the worker has got %v, want %s; it has ended with %v:\n%s", got, want, err, &log)
	}
	backoff, delay := times["0#2"].Sub(times["0#1"]), times["9#1"].Sub(times["written"])
	if backoff < wait || delay < wait {
		q.Errorf("the backoff has lasted %v and the delay %v, want at least %v", backoff, delay, wait)
	}
	letters := q.deadLetters(2)
	q.checkLetter(letters[0], 2, 0, "Offset expired.")
	q.checkLetter(letters[1], 3, 1, rejected)
	q.awaitProgress(4, 1)
}
