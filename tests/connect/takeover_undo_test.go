//go:build integration

package connect

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestFailedTakeoverLosesNothing resumes Debezium after Troupe's source has moved the slot past
// Debezium's offset. One transaction is open all the while, and one commits while neither runs.
func TestFailedTakeoverLosesNothing(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	database, b := servers.StartPostgres(t), startBroker(t, 1)
	sql(t, database, "CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)")
	java, own := startJavaCluster(t, b.Addr), startSuccessor(t, b.Addr, t.TempDir())
	b.CreateTopic(t, "shop.public.orders", 1, nil)
	put(t, java.rest, "capture", debeziumSettings(database, "shop"))
	topic, last := follow(t, b, "shop.public.orders"), 1
	next := func() string {
		last++
		return fmt.Sprintf("INSERT INTO orders VALUES (%d)", last)
	}
	awaitAll := func() {
		t.Helper()
		wait.Equal(t, javaPatience, "", func() string {
			ids := map[int]int{}
			for _, r := range topic.read() {
				var key struct{ Payload struct{ ID int } }
				must(t, json.Unmarshal(r.Key, &key))
				ids[key.Payload.ID]++
			}
			if len(ids) == last {
				return ""
			}
			status, err := java.rest.Status(t.Context(), "capture")
			return fmt.Sprintf("the topic has %v of %d rows, and Java's status is %v (%v)", ids, last, status, err)
		})
	}
	awaitAll()
	// An open transaction holds restart_lsn back, so the first round is without one.
	for _, column := range []string{"restart_lsn", "confirmed_flush_lsn"} {
		sql(t, database, next())
		awaitAll()
		open := database.Connect(t, "postgres")
		if column != "restart_lsn" {
			_, err := open.Exec(t.Context(), "BEGIN;"+next())
			must(t, err)
			count := len(topic.read())
			sql(t, database, next())
			wait.Equal(t, javaPatience, true, func() bool { return len(topic.read()) > count })
		}
		runOurs := sync.OnceFunc(func() {
			must(t, own.rest.Resume(t.Context(), "capture"))
			sql(t, database, next())
			hasMoved := fmt.Sprintf("SELECT %s >= '%s' FROM pg_replication_slots", column,
				sql(t, database, "SELECT pg_current_wal_lsn()::text"))
			wait.Equal(t, javaPatience, "t", func() string {
				sql(t, database, "CHECKPOINT")
				return sql(t, database, hasMoved)
			})
		})
		to := guardedProxy(t, own.rest.URLs()[0], func(r *http.Request) bool {
			isResume := strings.HasSuffix(r.URL.Path, "/resume")
			if isResume { // it takes effect, and its response is lost
				runOurs()
			}
			return !isResume
		})
		from := beforeResume(t, java.rest.URLs()[0], func() {
			_, err := open.Exec(t.Context(), "COMMIT;"+next())
			must(t, err)
		})
		takeOver(t, from, to, "capture", 1, "it is RUNNING on the Java cluster again")
		sql(t, database, next())
		awaitAll()
	}
}
