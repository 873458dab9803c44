//go:build integration

// Package readers_test runs client programs under a small memory limit, on compressed backlogs.
package readers_test

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/wait"
)

// The programs get the limit that they would set in a container of this size. It is so small that
// the garbage of a short backlog reaches it: below the limit, a peak depends on the collector.
const containerMiB, limit = 86, "GOMEMLIMIT=64MiB"

// fill writes JSON that zstd shrinks to a hundredth, and returns the size of its lines.
func fill(t *testing.T, b *broker.Broker, topic string, count int) (bytes int64) {
	b.CreateTopic(t, topic, 3, nil)
	kafka := b.NewClient(t, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerLinger(time.Second))
	random, agent := rand.New(rand.NewPCG(1, 2)), strings.Repeat("Mozilla/5.0 ", 80)
	var records []*kgo.Record
	for i := range count {
		value := fmt.Appendf(nil, `{"id":%d,"path":"/products/%d","agent":"%s"}`, i, random.IntN(10), agent)
		records = append(records, &kgo.Record{Topic: topic, Value: value})
		bytes += int64(len(value) + 1)
	}
	if err := kafka.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return bytes
}

func start(t *testing.T, args ...string) (*exec.Cmd, *bufio.Reader) {
	c := broker.Command(t, args...)
	c.Env = append(c.Env, limit)
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	})
	return c, bufio.NewReader(out)
}

// peakMiB returns the most resident memory that a process has had, without the pages of its files.
func peakMiB(t *testing.T, c *exec.Cmd) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.Process.Pid))
	field := func(name string) (kib int) {
		_, rest, _ := strings.Cut(string(status), name)
		if _, scanErr := fmt.Sscan(rest, &kib); scanErr != nil {
			t.Fatal(name, err, scanErr)
		}
		return kib
	}
	return (field("VmHWM:") - field("RssFile:")) >> 10
}

func request(t *testing.T, method, url, body string) string {
	r, _ := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	answer, _ := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		t.Fatalf("%s: %s", url, answer)
	}
	return string(answer)
}

// copyWithFourSinks returns the peak of a worker that copies a new backlog four times.
func copyWithFourSinks(t *testing.T, b *broker.Broker, topic string, count int) int {
	bytes, dir := fill(t, b, topic, count), t.TempDir()
	worker, out := start(t, "connect", "worker", "-b", b.Addr, "--group", topic+"-workers", "--listen", "127.0.0.1:0",
		"--allow-dir", dir)
	var url string
	if _, err := fmt.Fscanf(out, "ready url=%s", &url); err != nil {
		t.Fatal(err)
	}
	names := []string{topic + "-a", topic + "-b", topic + "-c", topic + "-d"}
	for _, name := range names {
		request(t, "PUT", url+"/connectors/"+name+"/config", fmt.Sprintf(`{"connector.class":"FileStreamSink",
			"topics":%q,"file":%q,"value.converter":"StringConverter"}`, topic, filepath.Join(dir, name)))
	}
	for _, name := range names {
		wait.Until(t, 3*time.Minute, "a complete file", func() bool {
			info, err := os.Stat(filepath.Join(dir, name))
			return err == nil && info.Size() == bytes
		})
	}
	share := fmt.Sprintf("troupe_connect_readers_max_bytes{} %d\n", 64<<20/8)
	if metrics := request(t, "GET", url+"/metrics", ""); !strings.Contains(metrics, share) {
		t.Errorf("the metrics lack %s", share)
	}
	return peakMiB(t, worker)
}

func TestFourSinksNeedNoMoreForALongerBacklog(t *testing.T) {
	b := broker.New(t, t.TempDir())
	b.Start()
	short, long := copyWithFourSinks(t, b, "short", 30_000), copyWithFourSinks(t, b, "long", 300_000)
	t.Logf("the peaks are %d and %d MiB", short, long)
	if long > containerMiB || long > short*6/5 {
		t.Errorf("the peak is %d MiB, and %d MiB with ten times the backlog", short, long)
	}
}

func TestConsumeFitsItsMemory(t *testing.T) {
	b := broker.New(t, t.TempDir())
	b.Start()
	bytes := fill(t, b, "views", 200_000)
	consume, out := start(t, "consume", "views", "-b", b.Addr, "--from", "start")
	if _, err := io.CopyN(io.Discard, out, bytes); err != nil {
		t.Fatal(err)
	}
	if peak := peakMiB(t, consume); peak > containerMiB {
		t.Errorf("the peak is %d MiB", peak)
	}
}
