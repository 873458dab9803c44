//go:build integration

package work

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/wait"
)

func TestExitCodeDecides(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	q.sendValues("0", "65", "3")
	q.send(kgo.KeyStringRecord(strings.Repeat("k", 40_000), "long key"))
	q.work("--json", "--", "sh", "-c", `c=$(cat); echo $c >>runs; seq 9000 >&2; echo "cause $c" >&2; exit $c`)
	q.awaitEnd(map[string]string{"65": "9000\ncause 65", "3": "exit status 3: ", "long key": "more than 32"})
	runs := q.read("runs")
	q.equal(fmt.Sprint(strings.Count(runs, "0"), strings.Count(runs, "65"), strings.Count(runs, "3")), "1 1 2")
	q.awaitText("log", `"attempt":2,"result":"failed"`)
}

func TestContentStaysData(t *testing.T) {
	t.Parallel()
	q := newQueue(t)
	value := strings.Repeat("$(echo x >run)\x00\xff\r\n", 30_000)
	q.send(&kgo.Record{Key: []byte("a b\x00;+"), Value: []byte(value),
		Headers: []kgo.RecordHeader{{Key: "PATH", Value: []byte("/&")}, {Key: "PATH"}}}, &kgo.Record{})
	q.work("--", "sh", "-c", `cat >>values; (yes | head -0) 2>>fields
		echo "$#|$JOB_KEY|$JOB_HEADERS|$JOB_TOMBSTONE|$JOB_ATTEMPT|${JOB_ID%:*}" >>fields`)
	q.awaitEnd(nil)
	q.equal(q.read("values"), value)
	q.equal(q.read("fields"), "0|a%20b%00%3B%2B|PATH=%2F%26&PATH=|false|1|jobs:jobs:0:0\n0|||true|1|jobs:jobs:0:1\n")
	q.awaitText("log", "lacks share.key.order.enable")
}

func TestKeysStayInOrderThroughRetries(t *testing.T) {
	t.Parallel()
	q := newQueue(t, append([]string{"-c", "share.key.order.enable=true"}, quickRetries...)...)
	for i := range 40 {
		q.send(kgo.KeyStringRecord(fmt.Sprint(i%4), fmt.Sprint(i/4)))
	}
	for range 2 {
		q.work("--parallel", "4", "--", "sh", "-c", `v=$(cat); [ $((v % 3))$JOB_ATTEMPT != 01 ] && printf $v >>$JOB_KEY`)
	}
	q.awaitEnd(nil)
	for key := range 4 {
		q.equal(q.read(fmt.Sprint(key)), "0123456789")
	}
}

func TestJobOutlastsItsLockAndSIGTERM(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "-c", "share.record.lock.duration.ms=5000", "-c", "share.record.lock.keepalive.max.ms=0")
	q.sendValues("first", "second")
	worker := q.work("--", "sh", "-c", `cat >>runs; sleep 7; echo " ends" >>runs`)
	q.awaitText("runs", "first")
	q.stop(worker)
	q.awaitIdle(1, 0)
	q.equal(q.read("runs"), "first ends\n")
}

func TestEndOfGraceIsNoFailureButATimeoutIs(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	q.sendValues("slow")
	const script = `trap "exit 0" TERM; sleep 60 & echo $JOB_ATTEMPT >>runs; wait`
	for i := range 3 {
		worker := q.work("--grace", "10ms", "--", "sh", "-c", script)
		q.awaitText("runs", fmt.Sprint(i+1))
		q.stop(worker)
		q.awaitIdle(1, 0)
	}
	q.work("--job-timeout", "200ms", "--", "sh", "-c", script)
	q.awaitEnd(map[string]string{"slow": "ran for longer than 200ms"})
}

func TestKilledWorkerEndsItsCommands(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only Linux ends them")
	}
	q := newQueue(t)
	q.sendValues("job")
	worker := q.work("--", "sh", "-c", `sleep 300 & echo "$$ $! begun" >runs; wait`)
	q.awaitText("runs", "begun")
	q.must(worker.Process.Signal(syscall.SIGKILL))
	for _, pid := range strings.Fields(q.read("runs"))[:2] {
		wait.Until(t, time.Minute, "the end of process "+pid, func() bool {
			state, err := os.ReadFile("/proc/" + pid + "/stat")
			return err != nil || strings.Contains(string(state), ") Z")
		})
	}
}

func TestMistakesCostNoJob(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	q.sendValues("job")
	q.write("crlf", "#!/bin/sh\r\ntrue\r\n")
	q.write("plain", "true\n")
	for args, want := range map[string]string{"-- ./crlf": "CRLF", "-- ./plain": "#!/bin/sh",
		"-- ./none": "no such file",
		"":          "either a command", "true": "either a command", "--topic jbos -- true": "queue create",
		"--url localhost:1": "such as http://", "--url http://127.0.0.1:1 -H secret": "header 1 is not",
		"--parallel 0 -- true": "write 1 to", "--health / -- true": "need --url"} {
		out, err := q.command("work", strings.Fields(args)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v: %s", args, err, out)
		}
	}
	q.awaitIdle(1, 0)
}

func TestAClosedOutputEndsTheWorkerAndCostsNoJob(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	q.sendValues("a", "b")
	reader, writer, err := os.Pipe()
	q.must(err)
	q.must(reader.Close())
	defer writer.Close()
	for range 4 { // more often than a job may fail
		var log strings.Builder
		worker := q.command("work", "--", "cat")
		worker.Stdout = writer
		worker.Stderr = &log
		if err := worker.Run(); err == nil || !strings.Contains(log.String(), "output has ended") {
			t.Fatalf("%v: %s", err, &log)
		}
	}
	q.awaitIdle(2, 0)
}

func TestIDNamesThePartition(t *testing.T) {
	t.Parallel()
	q := newQueue(t, "--partitions", "6")
	q.work("--", "sh", "-c", `echo $JOB_KEY $JOB_ID >>runs`)
	for key := range 12 {
		r := kgo.KeyStringRecord(fmt.Sprint(key), "")
		q.send(r)
		q.awaitText("runs", fmt.Sprintf("%d jobs:jobs:%d:%d:", key, r.Partition, r.Offset))
	}
}

func TestDeployReplacesTheDirectory(t *testing.T) {
	t.Parallel()
	q := newQueue(t, quickRetries...)
	q.write("script", "exit 1")
	q.work("--", "sh", "script")
	q.awaitText("log", "taking jobs")
	q.must(os.RemoveAll(q.dir))
	q.must(os.Mkdir(q.dir, 0o700))
	q.write("script", "exit 0")
	q.sendValues("job")
	q.awaitEnd(nil)
}
