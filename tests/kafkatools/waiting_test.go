//go:build integration

package kafkatools

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
)

// lockedBuffer takes the output of a tool, which has several goroutines.
type lockedBuffer struct {
	mu     sync.Mutex
	buffer bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.String()
}

func expect(t *testing.T, want result, in, command string) {
	t.Helper()
	words := strings.Fields(command)
	if got, problems := runOurs(t, words[0], in, words[1:]...); got != want {
		t.Errorf("%s: got %+v, want %+v: %s", command, got, want, problems)
	}
}

// TestToolsWaitForTheBroker starts the tools before the broker, as an init service does.
func TestToolsWaitForTheBroker(t *testing.T) {
	b := broker.New(t, t.TempDir(), "--http", "", "--set", "group.initial.rebalance.delay.ms=0")
	at := " --bootstrap-server " + b.Addr
	expect(t, result{1, ""}, "", "cub kafka-ready -b "+b.Addr+" 1 1")
	var running sync.WaitGroup
	running.Go(func() { expect(t, result{0, ""}, "", "cub kafka-ready -b "+b.Addr+" 1 60") })
	running.Go(func() { expect(t, result{0, "Created topic a.\n"}, "", "kafka-topics --create --topic a"+at) })
	running.Go(func() { expect(t, result{0, ""}, "hello\n", "kafka-console-producer --topic b"+at) })
	running.Go(func() {
		expect(t, result{0, "hello\n"}, "", "kafka-console-consumer --topic b --from-beginning --max-messages 1 --timeout-ms 60000"+at)
	})
	time.Sleep(time.Second)
	b.Start()
	running.Wait()
	expect(t, result{1, ""}, "", "cub kafka-ready 2 1 -b "+b.Addr)

	// A group that starts at the end commits that position, although it has received nothing.
	expect(t, result{0, ""}, "", "kafka-console-consumer --topic b --group g --timeout-ms 4000"+at)
	expect(t, result{0, ""}, "later\n", "kafka-console-producer --topic b"+at)
	expect(t, result{0, "later\n"}, "", "kafka-console-consumer --topic b --group g --max-messages 1 --timeout-ms 30000"+at)
}

func TestLogins(t *testing.T) {
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	at := " --bootstrap-server " + broker.Serve(t, map[string]string{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": module + `user_anna="secret";`,
	})
	login := func(password string) string {
		path := filepath.Join(t.TempDir(), "client.conf")
		must(t, os.WriteFile(path, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
			"sasl.jaas.config="+module+`username="anna" password="`+password+`";`), 0o600))
		return " --command-config " + path
	}
	expect(t, result{0, ""}, "hello\n", "kafka-console-producer --sync --topic a"+at+login("secret"))
	expect(t, result{0, "hello\n"}, "", "kafka-console-consumer --topic a --from-beginning --max-messages 1 --timeout-ms 30000"+at+login("secret"))
	start := time.Now()
	expect(t, result{1, ""}, "", "kafka-get-offsets"+at+login("wrong"))
	expect(t, result{1, ""}, "hello\n", "kafka-console-producer --sync --topic a"+at+login("wrong"))
	if took := time.Since(start); took > 30*time.Second {
		t.Errorf("a refused login was repeated for %v", took)
	}
	expect(t, result{1, ""}, "", "cub kafka-ready 1 1"+at)
}
