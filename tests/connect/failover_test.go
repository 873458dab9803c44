//go:build integration

package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

const movePatience = time.Minute

// regions has connectors that move from east to west, and lose records on the way. Three sinks read
// the topic "events". The table "items" is polled, and captured with and without a held slot.
type regions struct {
	*testing.T
	east, west, current *broker.Broker
	server              *servers.Postgres
	db                  *pgx.Conn
	dir, address        string
	worker              workerProcess
}

// newRegions returns when the sinks have written the event 1. The event 2 waits in the topic.
func newRegions(t *testing.T) *regions {
	t.Parallel()
	r := &regions{T: t, server: servers.StartPostgres(t), dir: t.TempDir()}
	for _, b := range []**broker.Broker{&r.east, &r.west} {
		*b = broker.New(t, t.TempDir(), "--set", "group.initial.rebalance.delay.ms=0")
		(*b).Start()
	}
	r.db = r.server.Connect(t, "postgres")
	sql(t, r.server, `CREATE TABLE events (n int); CREATE TABLE items (n int PRIMARY KEY);
		CREATE TABLE copied (n int PRIMARY KEY); INSERT INTO items VALUES (1), (2)`)
	for _, topic := range []string{"events", "held.public.items", "plain.public.items", "polled-items"} {
		r.east.CreateTopic(t, topic, 1, nil)
	}
	r.startWorker(r.east)
	events := []string{"topics=events", "value.converter=JsonConverter", "value.converter.schemas.enable=false"}
	for name, settings := range map[string][]string{
		"table": append(databaseSinkSettings(r.server, "events", "events"), events...),
		"file":  append([]string{"connector.class=FileStreamSink", "file=" + r.dir + "/file"}, events...),
		"lake":  append([]string{"connector.class=S3Sink", "store.url=" + r.dir + "/lake", "flush.size=1"}, events...),
		"held":  append(captureSettings(r.server, "held", "items"), "slot.confirm.delay.ms=3600000"),
		"copy":  databaseSinkSettings(r.server, "held.public.items", "copied"),
		"plain": captureSettings(r.server, "plain", "items"),
		"poll": {"connector.class=JdbcSource", "connection.url=" + r.server.URL("postgres"), "mode=incrementing",
			"incrementing.column.name=n", "table.whitelist=items", "topic.prefix=polled-", "poll.interval.ms=200"},
	} {
		put(t, r.worker.rest, name, settings)
	}
	r.produce(1)
	r.awaitSinks("1", "1")
	r.awaitRows("copied", "1 2")
	r.awaitCount("plain.public.items", 2)
	r.awaitCount("polled-items", 2)
	r.stopWorker()
	r.produce(2)
	return r
}

func (r *regions) startWorker(at *broker.Broker) {
	r.current = at
	r.worker = startWorker(r.T, at.Addr, r.dir)
	args := r.worker.running.Args
	r.address = args[slices.Index(args, "--listen")+1]
}

func (r *regions) stopWorker() {
	must(r.T, r.worker.running.Process.Signal(syscall.SIGTERM))
	must(r.T, r.worker.running.Wait())
}

func (r *regions) troupe(input string, args ...string) {
	r.Helper()
	command := broker.Command(r.T, args...)
	command.Stdin = strings.NewReader(input)
	if out, err := command.CombinedOutput(); err != nil {
		r.Fatalf("%s: %v\n%s", args, err, out)
	}
}

func (r *regions) atWest(args ...string) { r.troupe("", append(args, "-b", r.west.Addr)...) }

func (r *regions) produce(numbers ...int) {
	lines := ""
	for _, n := range numbers {
		lines += fmt.Sprintf("{\"n\":%d}\n", n)
	}
	r.troupe(lines, "produce", "events", "-b", r.current.Addr)
}

func (r *regions) value(query string) (value string) {
	must(r.T, r.db.QueryRow(r.Context(), query).Scan(&value))
	return value
}

func (r *regions) awaitRows(table, want string) {
	r.Helper()
	wait.Equal(r, movePatience, want, func() string {
		return r.value("SELECT coalesce(string_agg(n::text, ' ' ORDER BY n), '') FROM " + table)
	})
}

func (r *regions) awaitCount(topic string, want int) {
	r.Helper()
	tail, count := broker.NewTail(r.T, r.current.Addr, topic), 0
	wait.Equal(r, movePatience, want, func() int {
		records, _ := tail.Read(r.Context()) // the next read continues
		count += len(records)
		return count
	})
}

// awaitSinks waits for events in the table and the file, and in the objects.
func (r *regions) awaitSinks(want, inObjects string) {
	r.Helper()
	r.awaitRows("events", want)
	for pattern, want := range map[string]string{"file": want, "lake/topics/events/*/events*": inObjects} {
		wait.Equal(r, movePatience, want, func() string {
			var numbers []string
			names, _ := filepath.Glob(filepath.Join(r.dir, pattern))
			for _, name := range names {
				content, _ := os.ReadFile(name)
				numbers = append(numbers, strings.FieldsFunc(string(content), func(c rune) bool {
					return c < '0' || c > '9'
				})...)
			}
			slices.Sort(numbers)
			return strings.Join(numbers, " ")
		})
	}
}

// awaitCopies waits until west has all records of some topics, and the offsets of the sinks.
func (r *regions) awaitCopies(topics ...string) {
	east, west := kadm.NewClient(r.east.NewClient(r.T)), kadm.NewClient(r.west.NewClient(r.T))
	for _, topic := range topics {
		end := func(at *kadm.Client) int64 {
			ends, _ := at.ListEndOffsets(r.Context(), topic) // the copy may not exist yet
			return ends[topic][0].Offset
		}
		wait.Equal(r, movePatience, end(east), func() int64 { return end(west) })
	}
	for _, sink := range []string{"table", "file", "lake", "copy"} {
		wait.Until(r, movePatience, "the offset of "+sink, func() bool {
			offsets, _ := west.FetchOffsets(r.Context(), "connect-"+sink)
			return len(offsets) > 0
		})
	}
}

// workOn has east do what west will lack: the events 3 and 4, an insert and a delete.
func (r *regions) workOn() {
	r.startWorker(r.east)
	r.produce(3, 4)
	sql(r.T, r.server, "INSERT INTO items VALUES (3); DELETE FROM items WHERE n = 1")
	end := r.value("SELECT pg_current_wal_lsn()::text")
	r.awaitSinks("1 2 3 4", "1 2 3 4")
	r.awaitRows("copied", "2 3")
	r.awaitCount("polled-items", 3)
	wait.Equal(r, movePatience, "plain", func() string {
		return r.value("SELECT coalesce(string_agg(slot_name, ' '), '') FROM pg_replication_slots " +
			"WHERE confirmed_flush_lsn >= '" + end + "'")
	})
	r.stopWorker()
}

// moveWest lets the log grow past the sinks' offsets before their worker starts.
func (r *regions) moveWest() {
	r.current = r.west
	r.produce(5, 6, 7)
	sql(r.T, r.server, "INSERT INTO items VALUES (4)")
	r.startWorker(r.west)
}

// obey waits for an error that names a command, and runs that.
func (r *regions) obey(connector, command string, flags ...string) {
	r.Helper()
	_, rest, _ := strings.Cut(r.awaitStatus(connector, "troupe "+command), "troupe "+command)
	rest, _, _ = strings.Cut(rest, "\n")
	r.troupe("", append(strings.Fields(command+rest), flags...)...)
}

func (r *regions) awaitStatus(connector, text string) (shown string) {
	r.Helper()
	wait.NoError(r, movePatience, func() error {
		status, err := r.worker.rest.Status(r.Context(), connector)
		for _, task := range status.Tasks {
			shown = fmt.Sprint(task.Trace, "\n", task.Details)
		}
		if !strings.Contains(shown, text) {
			return fmt.Errorf("%s shows %s (%v)", connector, shown, err)
		}
		return nil
	})
	return shown
}

func (r *regions) checkSources() {
	r.awaitRows("copied", "2 3 4")
	r.awaitCount("held.public.items", 6) // four rows, the delete and its tombstone
	r.awaitCount("polled-items", 4)
	r.obey("plain", "connect set plain snapshot.mode=when_needed", "--url", r.address)
	r.awaitCount("plain.public.items", 2+3)
	r.awaitStatus("plain", "missing deletes")
}

func (r *regions) failOver() {
	r.atWest("mirror", "create", "east", "--from", r.east.Addr)
	r.awaitCopies("events", "troupe-connect-offsets", "troupe-connect-configs", "held.public.items",
		"plain.public.items", "polled-items")
	// The copies of the groups' offsets can still differ.
	out, _ := broker.Command(r.T, "mirror", "verify", "east", "-b", r.west.Addr).CombinedOutput()
	if !strings.Contains(string(out), `"plain" does not hold back`) || strings.Contains(string(out), `"held" does`) {
		r.Errorf("verify has printed:\n%s", out)
	}
	r.atWest("mirror", "pause", "east")
	r.workOn()
	r.east.Kill()
	r.atWest("mirror", "failover", "east", "--yes")
}

func skipInCI(t *testing.T) {
	if os.Getenv("TROUPE_FULL") != "all" {
		t.Skip("a variant of TestConnectorsContinueAfterAFailover: run it with TROUPE_FULL=all")
	}
}

func TestConnectorsContinueAfterAFailover(t *testing.T) {
	r := newRegions(t)
	r.failOver()
	r.moveWest()
	r.awaitSinks("1 2 3 4 5 6 7", "1 2 2 3 4 5 6 7")
	r.awaitStatus("table", "events/0: records from offset 2 on may be missing, since the brokers have failed over")
	r.checkSources()

	r.stopWorker()
	r.produce(8)
	r.startWorker(r.west)
	r.awaitSinks("1 2 3 4 5 6 7 8", "1 2 2 3 4 5 6 7 8")

	// A held slot does not keep PostgreSQL from shutting down.
	sql(t, r.server, "INSERT INTO items VALUES (5)")
	r.awaitRows("copied", "2 3 4 5")
	r.server.Backup()
}

// TestSinksPastTheEndOfAFailover has committed offsets that the standby's topic never reached.
func TestSinksPastTheEndOfAFailover(t *testing.T) {
	skipInCI(t)
	r := newRegions(t)
	r.atWest("mirror", "create", "events", "--from", r.east.Addr, "--topics", "events", "--exclude-topics", "_schemas")
	r.atWest("mirror", "create", "rest", "--from", r.east.Addr, "--exclude-topics", "events")
	r.awaitCopies("events")
	r.atWest("mirror", "pause", "events")
	r.workOn()
	r.awaitCopies("troupe-connect-offsets")
	r.east.Kill()
	r.atWest("mirror", "failover", "events", "--yes")
	r.atWest("mirror", "failover", "rest", "--yes")
	r.moveWest()
	r.awaitSinks("1 2 3 4 5 6 7", "1 2 3 4 5 6 7")
}

// TestASinkWithoutTheEndOfAFailover finds it by the leader epochs, and names it in a command.
func TestASinkWithoutTheEndOfAFailover(t *testing.T) {
	skipInCI(t)
	r := newRegions(t)
	r.failOver()
	r.atWest("mirror", "delete", "east")
	r.moveWest()
	r.obey("table", "group seek connect-table events:0=2", "-b", r.west.Addr)
	r.awaitSinks("1 2 3 4 5 6 7", "1 2 2 3 4 5 6 7")
}

func TestConnectorsContinueAfterARestore(t *testing.T) {
	skipInCI(t)
	r, backups := newRegions(t), t.TempDir()
	r.troupe("", "backup", "create", backups, "-b", r.east.Addr)
	r.workOn()
	r.east.Kill()
	r.atWest("restore", backups)
	r.moveWest()
	r.obey("table", "group seek connect-table events:0=2", "-b", r.west.Addr)
	r.obey("copy", "group seek connect-copy", "-b", r.west.Addr)
	r.awaitSinks("1 2 3 4 5 6 7", "1 2 2 3 4 5 6 7")
	r.checkSources()
}
