//go:build integration

package connect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestTakeover moves Debezium's source and JDBC sink, and Java's file connectors, from a Java
// worker while a table gets inserts, updates and deletes.
func TestTakeover(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	database, b, dir := servers.StartPostgres(t), startBroker(t, 3), t.TempDir()
	sql(t, database, `CREATE TABLE orders (id serial PRIMARY KEY, item text NOT NULL, price numeric(10, 2), placed timestamp, paid timestamptz);
		INSERT INTO orders (item, price, placed) SELECT md5(n::text), n / 7.0, now() FROM generate_series(1, 100) n`)
	java, own := startJavaCluster(t, b.Addr), startSuccessor(t, b.Addr, dir)
	in, out := filepath.Join(dir, "in"), filepath.Join(dir, "out")
	must(t, os.WriteFile(in, []byte("one\n"), 0o600))
	b.CreateTopic(t, "lines", 1, nil)
	b.CreateTopic(t, "shop.public.orders", 3, nil)
	put(t, java.rest, "capture", debeziumSettings(database, "shop"), []string{"table.include.list=public.orders", "_comment=orders"})
	put(t, java.rest, "copy", strings.Fields("connector.class=JdbcSinkConnector connection.username=postgres connection.password=unused "+
		"topics=shop.public.orders collection.name.format=copies insert.mode=upsert delete.enabled=true primary.key.mode=record_key "+
		"schema.evolution=basic connection.url=jdbc:postgresql://127.0.0.1:"+database.Port+"/postgres"))
	put(t, java.rest, "read", []string{"connector.class=FileStreamSource", "topic=lines", "file=" + in})
	put(t, java.rest, "write", strings.Fields("connector.class=FileStreamSink topics=lines consumer.override.group.id=writers transforms=wrap "+
		"transforms.wrap.type=org.apache.kafka.connect.transforms.HoistField$Value transforms.wrap.field=line file="+out))
	put(t, java.rest, "elsewhere", []string{"connector.class=FileStreamSink", "topics=lines", "file=" + filepath.Join(t.TempDir(), "out")})
	awaitSQL(t, database, java.rest, "SELECT count(*) FROM copies", "100")
	awaitFile(t, out, "Struct{line=one}\n")
	stopChanges := changeOrders(t, database)
	awaitSQL(t, database, java.rest, "SELECT max(id) > 120 FROM copies", "true")

	from, to := java.rest.URLs()[0], own.rest.URLs()[0]
	takeOver(t, from, to, "", 1, "elsewhere: blocked", "refused  file:", "capture: ready", "ignored  _comment", "nothing was moved")
	takeOver(t, from, to, "capture copy --dry-run --json", 0, `"io.debezium.connector.jdbc.JdbcSinkConnector"`, "read_committed")
	stranger := startWorker(t, startBroker(t, 1).Addr, dir).rest.URLs()[0]
	takeOver(t, from, stranger, "copy", 1, "different Kafka clusters", "refused  value.converter")
	takeOver(t, from, refusingOffsets(t, to), "read", 1, "it is RUNNING on the Java cluster again")
	takeOver(t, from, to, "capture --set table.include.list=public.copies", 1, "Java has written to shop.public.orders")
	const route = "capture --dry-run --set transforms=r --set transforms.r.type=RegexRouter --set transforms.r.regex=(.*)"
	takeOver(t, from, to, route+" --set transforms.r.replacement=x$1", 1, "Java has written to shop.public.orders")
	takeOver(t, from, to, route+"copies --set transforms.r.replacement=$1orders --set table.include.list=public.copies",
		0, "capture: ready")
	takeOver(t, from, to, "copy --set schema.evolution=none --set collection.name.format=absent", 1, "blocked", "absent")
	const failing = " --set transforms=f --set transforms.f.type=ExtractField$Value --set transforms.f.field=absent"
	for _, name := range []string{"capture", "copy"} {
		takeOver(t, from, to, name+failing, 1, "fails on Troupe's workers", "it is RUNNING on the Java cluster again")
		newest := sql(t, database, "SELECT max(id) FROM orders")
		awaitSQL(t, database, java.rest, "SELECT max(id) > "+newest+" FROM copies", "true")
	}
	if names, err := own.rest.Names(t.Context()); err != nil || len(names) > 0 {
		t.Fatalf("before the takeover, the worker has %v (%v)", names, err)
	}
	appendText(t, in, "two\n")
	awaitFile(t, out, "Struct{line=one}\nStruct{line=two}\n")

	t.Log(takeOver(t, from, to, "capture copy read write", 0, "capture: moved", "copy: moved", "read: moved", "write: moved"))
	takeOver(t, from, to, "capture copy", 0, "capture: already moved", "copy: already moved")
	takeOver(t, from, stranger, "copy", 1, "which the brokers of Troupe's workers do not have")
	appendText(t, in, "three\n")
	awaitSQL(t, database, java.rest, "SELECT max(id) > 20 + "+sql(t, database, "SELECT max(id) FROM orders")+" FROM copies", "true")
	rounds := stopChanges()
	awaitSQL(t, database, java.rest, "SELECT count(*) FROM ((TABLE orders EXCEPT TABLE copies) UNION ALL (TABLE copies EXCEPT TABLE orders)) d", "0")
	awaitFile(t, out, "Struct{line=one}\nStruct{line=two}\nStruct{line=three}\n")
	checkEachChangeOnce(t, follow(t, b, "shop.public.orders"), map[string]int{"r": 100, "c": 2 * rounds, "u": 2 * rounds, "d": rounds})

	must(t, own.rest.Stop(t.Context(), "write"))
	must(t, java.rest.Resume(t.Context(), "write"))
	appendText(t, in, "back\n")
	awaitFile(t, out, "Struct{line=one}\nStruct{line=two}\nStruct{line=three}\nStruct{line=back}\n")
}

// TestTakeoverThroughAMirror moves a source and a sink to other brokers. Those whose topic Java has
// used after its promotion are blocked, since their offsets would skip records.
func TestTakeoverThroughAMirror(t *testing.T) {
	long.Skip(t)
	t.Parallel()
	old, b, dir := startBroker(t, 1), startBroker(t, 1), t.TempDir()
	java, own := startJavaCluster(t, old.Addr), startSuccessor(t, b.Addr, dir)
	from, to := java.rest.URLs()[0], own.rest.URLs()[0]
	file := func(name string) string { return filepath.Join(dir, name) }
	for _, topic := range []string{"early", "late"} {
		old.CreateTopic(t, topic, 1, nil)
		appendText(t, file(topic+".in"), "one\n")
		put(t, java.rest, topic+"-read", []string{"connector.class=FileStreamSource", "topic=" + topic, "file=" + file(topic+".in")})
		put(t, java.rest, topic+"-write", []string{"connector.class=FileStreamSink", "topics=" + topic, "file=" + file(topic+".out")})
	}
	awaitFile(t, file("early.out"), "one\n")
	awaitFile(t, file("late.out"), "one\n")
	mirror := func(args ...string) {
		t.Helper()
		if out, err := broker.Command(t, append(append([]string{"mirror"}, args...), "-b", b.Addr)...).CombinedOutput(); err != nil {
			t.Fatalf("mirror %v: %v\n%s", args, err, out)
		}
	}
	mirror("create", "old", "--from", old.Addr, "--topics", "early,late")
	stopOnJava(t, java.rest, "early-read", "early-write")
	takeOver(t, from, to, "early-read", 1, "early is still a copy")
	mirror("promote", "old", "--yes", "--keep-source-writable")

	appendText(t, file("late.in"), "two\n")
	awaitFile(t, file("late.out"), "one\ntwo\n")
	stopOnJava(t, java.rest, "late-write")
	onlyHere := &kgo.Record{Topic: "late", Value: []byte(`{"schema": {"type": "string"}, "payload": "only here"}`)}
	must(t, b.NewClient(t).ProduceSync(t.Context(), onlyHere).FirstErr())
	takeOver(t, from, to, "late-read", 1, "late-read: blocked", "late lacks 1 record")
	takeOver(t, from, to, "late-write", 1, "late-write: blocked", "late lacks 1 record", "continues at its mirrored group")
	put(t, own.rest, "late-write", []string{"connector.class=org.apache.kafka.connect.file.FileStreamSinkConnector", "topics=late", "file=" + file("late.out")})
	awaitFile(t, file("late.out"), "one\ntwo\nonly here\n")

	appendText(t, file("early.in"), "two\n")
	takeOver(t, from, to, "early-read early-write", 0, "early-read: moved", "early-write: moved")
	must(t, own.rest.Resume(t.Context(), "early-read"))
	must(t, own.rest.Resume(t.Context(), "early-write"))
	awaitFile(t, file("early.out"), "one\ntwo\n")
}

// stopOnJava returns when the tasks of some connectors have ended and committed an offset.
func stopOnJava(t *testing.T, java *client.Client, names ...string) {
	for _, name := range names {
		wait.Equal(t, javaPatience, "", func() string {
			stopErr := java.Stop(t.Context(), name)
			status, statusErr := java.Status(t.Context(), name)
			offsets, err := java.Offsets(t.Context(), name)
			if err := errors.Join(stopErr, statusErr, err); err != nil || status.Connector.State != "STOPPED" || len(status.Tasks) > 0 || len(offsets) == 0 {
				time.Sleep(time.Second)
				return fmt.Sprintf("%s has the status %v and the offsets %v (%v)", name, status, offsets, err)
			}
			return ""
		})
	}
}

// takeOver runs the command, and checks its exit code and parts of its output.
func takeOver(t *testing.T, from, to, args string, code int, parts ...string) string {
	t.Helper()
	command := broker.Command(t, append([]string{"connect", "takeover", "--from", from, "--url", to}, strings.Fields(args)...)...)
	out, err := command.CombinedOutput()
	for _, part := range parts {
		if command.ProcessState.ExitCode() != code || !strings.Contains(string(out), part) {
			t.Fatalf("takeover %s: %v, want exit code %d and %q:\n%s", args, err, code, part, out)
		}
	}
	return string(out)
}

// refusingOffsets returns a proxy of a worker that fails when offsets are set.
func refusingOffsets(t *testing.T, worker string) string {
	return guardedProxy(t, worker, func(r *http.Request) bool { return r.Method != http.MethodPatch })
}

// beforeResume returns a proxy of a worker that calls do while a connector runs on neither side.
func beforeResume(t *testing.T, worker string, do func()) string {
	return guardedProxy(t, worker, func(r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/resume") {
			do()
		}
		return true
	})
}

func guardedProxy(t *testing.T, worker string, admits func(*http.Request) bool) string {
	target, err := url.Parse(worker)
	must(t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !admits(r) {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// changeOrders commits rounds of two inserts, two updates and a delete, until stop is called.
func changeOrders(t *testing.T, database *servers.Postgres) (stop func() (rounds int)) {
	conn, done := database.Connect(t, "postgres"), make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	rounds := 0
	go func() {
		defer close(done)
		for ; rounds < 20_000 && delay.For(ctx, 40*time.Millisecond); rounds++ {
			if _, err := conn.Exec(context.Background(), fmt.Sprintf(`INSERT INTO orders (item, price, placed) VALUES ('tea', 1.5, now()), ('jam', 2, now());
				UPDATE orders SET price = price + 1, paid = now() WHERE id IN (%d + 20, %[1]d + 70);
				DELETE FROM orders WHERE id = %[1]d`, rounds+1)); err != nil {
				t.Error(err)
				return
			}
		}
	}()
	t.Cleanup(func() { <-done })
	return func() int {
		cancel()
		<-done
		return rounds
	}
}

// checkEachChangeOnce counts the events by operation, and checks that no key has two partitions.
func checkEachChangeOnce(t *testing.T, topic *follower, want map[string]int) {
	wait.Equal(t, time.Minute, "", func() string {
		got, partitions := map[string]int{}, map[int]int32{}
		for _, r := range topic.read() {
			var key, value struct {
				Payload struct {
					ID int
					Op string
				}
			}
			must(t, json.Unmarshal(r.Key, &key))
			if first, isKnown := partitions[key.Payload.ID]; isKnown && first != r.Partition {
				t.Fatalf("the key %s is in the partitions %d and %d", r.Key, first, r.Partition)
			}
			partitions[key.Payload.ID] = r.Partition
			if json.Unmarshal(r.Value, &value) == nil {
				got[value.Payload.Op]++
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Sprint("the topic has the events ", got, ", want ", want)
		}
		return ""
	})
}

func appendText(t *testing.T, path, text string) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	must(t, err)
	defer file.Close()
	_, err = file.WriteString(text)
	must(t, err)
}

func awaitFile(t *testing.T, path, want string) {
	t.Helper()
	wait.Equal(t, javaPatience, "", func() string {
		if got, err := os.ReadFile(path); string(got) != want {
			return fmt.Sprintf("%s has %q (%v), want %q", path, got, err, want)
		}
		return ""
	})
}
