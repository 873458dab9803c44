//go:build integration

package groups

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

// The application fails twice for one record, and so writes two dead letters.
func TestRedriveOfJavaStreams(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	jars, err := os.ReadFile(filepath.Join(broker.KafkaTools(t), "..", "classpath"))
	if err != nil {
		t.Fatal(err)
	}
	b := broker.New(t, t.TempDir(), "--set", "group.initial.rebalance.delay.ms=0")
	b.Start()
	for _, topic := range []string{"prices", "checked", "failed"} {
		b.CreateTopic(t, topic, 1, nil)
	}
	price := &kgo.Record{Topic: "prices", Key: []byte("tea"), Value: []byte("3,cheap,dear"),
		Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("7")}}}
	if err := b.NewClient(t).ProduceSync(t.Context(), price).FirstErr(); err != nil {
		t.Fatal(err)
	}
	java := exec.CommandContext(t.Context(), "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx256m",
		"-cp", strings.TrimSpace(string(jars)), "testdata/CheckPrices.java", "application.id=check",
		"bootstrap.servers="+b.Addr, "state.dir="+t.TempDir(), "errors.dead.letter.queue.topic.name=failed",
		"processing.exception.handler=org.apache.kafka.streams.errors.LogAndContinueProcessingExceptionHandler")
	var output strings.Builder
	java.Stderr = &output
	input, err := java.StdinPipe()
	if err == nil {
		err = java.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	wait.Until(t, patience, "two dead letters", func() bool { return len(b.ReadAll(t, "failed", 1)) == 2 })
	input.Close()
	if err := java.Wait(); err != nil {
		t.Fatal(err, &output)
	}
	out, err := broker.Command(t, "group", "redrive", "check", "--dead-letters", "failed", "--reason", "NumberFormat",
		"-b", b.Addr).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "1 returned") || !strings.Contains(string(out), "1 skipped") {
		t.Fatalf("%v: %s", err, out)
	}
	out, err = broker.Command(t, "consume", "prices", "--from", "1", "--until-end", "-f", "%k %v %h;",
		"-b", b.Addr).CombinedOutput()
	if string(out) != "tea 3,cheap,dear trace=7,troupe-redriven-for=prices/check;" {
		t.Errorf("%v: %s", err, out)
	}
}
