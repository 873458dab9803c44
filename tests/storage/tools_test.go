//go:build integration

package storage

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/wait"
)

var allTools = flag.Bool("all-tools", false, "TestKafkasTools starts a JVM for each of its checks")

// TestKafkasTools has a topic whose offsets 0 to 499 are uploaded, while 400 to 599 are on disk.
// The expected answers are those of Kafka 4.3.1.
func TestKafkasTools(t *testing.T) {
	long.Skip(t)
	bin := broker.KafkaTools(t)
	t.Parallel()
	c := startCluster(t, 1, nil, slices.Concat(hurried, []string{"remote.storage.url=file://" + t.TempDir()})...)
	tool := func(name, want string, args ...string) string {
		t.Helper()
		out, _ := exec.Command(filepath.Join(bin, name+".sh"), append(args, "--bootstrap-server", c.Node(1).Addr)...).CombinedOutput()
		must(t, lacks(string(out), want))
		return string(out)
	}
	wantOffset := func(topic, place string, timestamp, want int64) {
		t.Helper()
		if got := c.offset(topic, 0, timestamp); got != want {
			t.Fatalf("%s of %s is %d, want %d", place, topic, got, want)
		}
		if want >= 0 && (*allTools || want == 499) { // the tool prints no line for -1
			tool("kafka-get-offsets", fmt.Sprintf("%s:0:%d\n", topic, want), "--topic", topic, "--time", place)
		}
	}
	c.createTiered("orders", 1)
	c.createTiered("plain", 1, "remote.storage.enable=false", "local.retention.ms=-2")
	wantOffset("orders", "latest-tiered", latestTiered, -1)
	wantOffset("orders", "earliest-pending-upload", pendingUpload, 0)
	wantOffset("plain", "latest-tiered", latestTiered, -1)
	wantOffset("plain", "earliest-pending-upload", pendingUpload, -1)

	c.fill("orders", 0, 100)
	time.Sleep(2 * time.Millisecond)
	millis := c.fill("orders", 0, 300)[0].Timestamp.UnixMilli()
	c.awaitCold("orders", 1)
	altered, err := c.kadm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "local.retention.ms", Value: new("-2")}}, "orders")
	must(t, err)
	must(t, altered[0].Err)
	c.fill("orders", 0, 100)
	wait.NoError(t, patience, func() error { return lacks(fmt.Sprint(c.offset("orders", 0, latestTiered)), "499") })
	tool("kafka-configs", "Completed updating", "--alter", "--topic", "orders", "--add-config", "remote.log.copy.disable=true")
	c.fill("orders", 0, 100)

	wantOffset("orders", "earliest", earliest, 0)
	wantOffset("orders", "earliest-local", earliestLocal, 400)
	wantOffset("orders", "latest-tiered", latestTiered, 499)
	wantOffset("orders", "earliest-pending-upload", pendingUpload, 500)
	wantOffset("orders", "latest", latest, 600)
	wantOffset("orders", fmt.Sprint(millis), millis, 100)
	if !*allTools {
		return
	}
	tool("kafka-topics", "remote.storage.enable=true", "--describe", "--topic", "orders")
	tool("kafka-configs", "remote.log.copy.disable=true", "--describe", "--topic", "orders")
	dirs := tool("kafka-log-dirs", `"partition":"orders-0"`, "--describe", "--topic-list", "orders")
	if size, _ := strconv.Atoi(regexp.MustCompile(`"size":(\d+)`).FindStringSubmatch(dirs)[1]); size < 200<<10 || size > 220<<10 {
		t.Errorf("200 records of 1 KiB are on disk: %s", dirs)
	}
	tool("kafka-console-consumer", "a total of 600 messages", "--topic", "orders", "--from-beginning", "--max-messages", "600")

	create := []string{"--create", "--topic", "other", "--config", "remote.storage.enable=true"}
	tool("kafka-topics", "InvalidConfigurationException", append(create, "--config", "cleanup.policy=compact")...)
	tool("kafka-topics", "must not be more than retention.ms", append(create, "--config", "retention.ms=5", "--config", "local.retention.ms=6")...)
	tool("kafka-topics", "Created topic other", create...)
	off := []string{"--alter", "--topic", "orders", "--add-config"}
	tool("kafka-configs", "invalid to disable remote storage", append(off, "remote.storage.enable=false")...)
	tool("kafka-configs", "Completed updating", append(off, "remote.storage.enable=false,remote.log.delete.on.disable=true")...)
	wantOffset("orders", "earliest", earliest, 400)
}
