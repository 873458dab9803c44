//go:build integration

package connect

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestPollingMemory compares the peak memory of new workers for a table and for one of ten times
// its size. All rows have one timestamp, which is the worst case for the offsets.
func TestPollingMemory(t *testing.T) {
	if os.Getenv("TROUPE_FULL") != "all" {
		t.Skip("a measurement: run it with TROUPE_FULL=all")
	}
	database := servers.StartPostgres(t)
	var peaks []int
	for _, count := range []int{1_000_000, 10_000_000} {
		t.Run(strconv.Itoa(count), func(t *testing.T) { peaks = append(peaks, pollingPeak(t, database, count)) })
	}
	if len(peaks) == 2 && peaks[1] > peaks[0]*3/2 {
		t.Errorf("the peak grows from %d to %d KiB", peaks[0], peaks[1])
	}
}

// pollingPeak returns the most resident KiB of a worker that reads a table.
func pollingPeak(t *testing.T, database *servers.Postgres, count int) int {
	sql(t, database, fmt.Sprintf(`DROP TABLE IF EXISTS narrow;
		CREATE UNLOGGED TABLE narrow AS SELECT generate_series(1, %d) id, now() AS at, 'item' AS name;
		ALTER TABLE narrow ADD PRIMARY KEY (id), ALTER at SET NOT NULL;`, count))
	b := broker.New(t, t.TempDir(), "--set", "group.initial.rebalance.delay.ms=0")
	b.Start()
	m := measurement{t: t, worker: startWorker(t, b.Addr, t.TempDir())}
	put(t, m.worker.rest, "poll", []string{"connector.class=JdbcSource", "connection.url=" + database.URL("postgres"), "mode=timestamp",
		"timestamp.column.name=at", "value.converter=JsonConverter", "value.converter.schemas.enable=false"})
	wait.Equal(t, 20*time.Minute, "", func() string {
		status, err := m.worker.rest.Status(t.Context(), "poll")
		if err != nil || len(status.Tasks) == 0 || status.Tasks[0].Records != int64(count) {
			return fmt.Sprintf("the status is %+v, %v", status, err)
		}
		return ""
	})
	peak := m.peak()
	t.Logf("%d rows: a peak of %d KiB", count, peak)
	return peak
}
