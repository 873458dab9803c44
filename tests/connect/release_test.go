//go:build integration

package connect

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestJavaNamesOfReleaseKeepTheirBehavior starts connectors with Java's class names on release
// 0.3.0, on a worker and from a file. After the upgrade no key moves, and the sink still deletes.
func TestJavaNamesOfReleaseKeepTheirBehavior(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	built, err := exec.Command("../releases/build", "35025f38").Output()
	must(t, err)
	database, b, address := servers.StartPostgres(t), startBroker(t, 5), freeAddress(t)
	sql(t, database, "CREATE TABLE orders (id int PRIMARY KEY, item text NOT NULL); INSERT INTO orders SELECT generate_series(1, 30), 'tea'")
	file := filepath.Join(t.TempDir(), "filed.properties")
	must(t, os.WriteFile(file, []byte(strings.Join(captureSettings(database, "filed", "orders"), "\n")), 0o600))
	program := filepath.Join(strings.TrimSpace(string(built)), "35025f38")
	start := func(args ...string) *process {
		return startProcess(t, func() *exec.Cmd {
			command := broker.Command(t, append(args, "-b", b.Addr)...)
			command.Path = program
			return command
		})
	}
	processes := []*process{start("connect", "worker", "--listen", address), start("connect", "run", file)}
	rest := awaitREST(t, address)
	put(t, rest, "stored", captureSettings(database, "stored", "orders"))
	sink := []string{"connector.class=io.confluent.connect.jdbc.JdbcSinkConnector", "connection.url=" + database.URL("postgres"),
		"topics=stored.public.orders", "table.name.format=copies", "auto.create=true"}
	put(t, rest, "sink", sink)
	topics := []*follower{follow(t, b, "stored.public.orders"), follow(t, b, "filed.public.orders")}
	for _, topic := range topics {
		checkEachChangeOnce(t, topic, map[string]int{"r": 30})
	}

	program = broker.Command(t).Path
	for _, p := range processes {
		must(t, p.running.Process.Signal(syscall.SIGTERM))
		_ = p.running.Wait() // the checks below show whether it has lost anything
		p.Start()
	}
	put(t, awaitREST(t, address), "sink", sink, []string{"batch.size=100"})
	sql(t, database, "UPDATE orders SET item = 'jam'; DELETE FROM orders WHERE id > 20")
	for _, topic := range topics {
		checkEachChangeOnce(t, topic, map[string]int{"r": 30, "u": 30, "d": 10})
	}
	conn := database.Connect(t, "postgres")
	wait.Equal(t, time.Minute, "", func() string {
		var count int
		var item string
		if err := conn.QueryRow(t.Context(), "SELECT count(*), max(item) FROM copies").Scan(&count, &item); count != 20 || item != "jam" {
			return fmt.Sprintf("the copy has %d rows with %q (%v), want 20 with jam", count, item, err)
		}
		return ""
	})
}
