//go:build integration

package streams_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
	"github.com/troupe-broker/troupe/sdk/streams"
	"github.com/troupe-broker/troupe/tests/long"
)

const (
	memorySetting = 64 << 20
	rowBytes      = 1000
	manyRows      = 10 * memorySetting / rowBytes
)

func TestMemoryIsBoundedWithTenTimesAsMuchState(t *testing.T) {
	long.Skip(t)
	// The default setting has as much memory for each of 200 tasks as this one has for each of 50.
	for _, tasks := range []int{50, 1}[:long.Sample(t, 2, 1)] {
		t.Run(fmt.Sprint(tasks, " tasks"), func(t *testing.T) {
			cluster := embed.Start(t)
			cluster.CreateTopic("rows", tasks)
			random := rand.New(rand.NewPCG(1, 2))
			var records []*kgo.Record
			for i := range manyRows {
				// Compression makes a row much smaller.
				value := strings.Repeat(fmt.Sprintf("%020d", random.Uint64()), rowBytes/20)
				records = append(records, kgo.KeyStringRecord(fmt.Sprint(random.Uint64()), value))
				// Two batches of each partition fit into the share of the memory that is for fetches.
				if len(records) == 2500 || i == manyRows-1 {
					cluster.Write("rows", records...)
					records = nil
				}
			}
			for _, work := range []string{"processing", "restoring"} {
				child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestMeasuredCopy$", "-test.v")
				child.Env = append(os.Environ(), "MEASURED_BROKERS="+strings.Join(cluster.Addrs(), ","), "MEASURED_WORK="+work)
				output, err := child.CombinedOutput()
				t.Logf("%s:\n%s", work, output)
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// TestMeasuredCopy is the process that the test above starts.
func TestMeasuredCopy(t *testing.T) {
	brokers := os.Getenv("MEASURED_BROKERS")
	if brokers == "" {
		t.Skip("another test starts it")
	}
	client, err := sdk.Connect(t.Context(), brokers)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	topology := streams.NewTopology()
	rows := streams.From(topology, "rows", sdk.String(), sdk.String())
	streams.Reduce(streams.GroupByKey(rows), "last", func(_, last string) string { return last })
	app, err := streams.NewApp(client, "app", topology, streams.Config{Dir: t.TempDir(), Memory: memorySetting})
	if err != nil {
		t.Fatal(err)
	}
	before, peak := anonymousMemory(t), 0
	r := runApp(t, client, app)
	restoring := os.Getenv("MEASURED_WORK") == "restoring"
	for done := false; !done; time.Sleep(10 * time.Millisecond) {
		peak = max(peak, anonymousMemory(t)-before)
		status, restored := app.Status(), int64(0)
		for _, task := range status.Tasks {
			restored += task.Restored
		}
		done = status.Processed >= manyRows || restoring && restored >= manyRows
		select {
		case <-r.done:
			t.Fatal(r.err)
		default:
		}
	}
	r.stop(t)
	t.Logf("the resident memory has grown by %.2f times the setting", float64(peak)/memorySetting)
	if peak > memorySetting*18/10 { // it is about 1.5, and varies with the garbage collector
		t.Fail()
	}
}

// anonymousMemory returns the resident bytes of the process, without the program's file.
func anonymousMemory(t *testing.T) int {
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	number, _, _ := strings.Cut(rest, "kB")
	kibibytes, err := strconv.Atoi(strings.TrimSpace(number))
	if err != nil {
		t.Fatal(err)
	}
	return kibibytes << 10
}
