//go:build integration

package connect

import (
	"bytes"
	"encoding/json"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

const (
	syncPassword = "hunter2-${x}"
	allFollowing = "All tables are following"
)

// syncUser runs commands in a working directory of its own.
type syncUser struct {
	*testing.T
	dir, source, target string
	env                 []string
	// server has the databases NAME and NAME_copy.
	server *servers.Postgres
	name   string
}

func newSyncUser(t *testing.T, server *servers.Postgres, name string) *syncUser {
	url := "postgres://postgres:" + syncPassword + "@127.0.0.1:" + server.Port + "/" + name
	u := &syncUser{T: t, dir: t.TempDir(), source: url, target: url + "_copy", server: server, name: name}
	sql(t, server, "CREATE DATABASE "+name+"; CREATE DATABASE "+name+"_copy")
	u.inSource("CREATE TABLE orders (id integer PRIMARY KEY, item text); INSERT INTO orders VALUES (1, 'tea')")
	return u
}

func (u *syncUser) inSource(query string) string { return sql(u.T, u.server, `\c `+u.name+"\n"+query) }

func (u *syncUser) inTarget(query string) string {
	return sql(u.T, u.server, `\c `+u.name+"_copy\n"+query)
}

func (u *syncUser) sync(flags ...string) []string {
	return append([]string{"table", "sync", u.source, u.target}, flags...)
}

func (u *syncUser) command(args ...string) *exec.Cmd {
	c := broker.Command(u.T, args...)
	c.Dir = u.dir
	c.Env = append(c.Env, u.env...)
	return c
}

// expect runs a command, and checks its exit code and that its output matches and has no password.
func (u *syncUser) expect(code int, pattern string, args ...string) string {
	u.Helper()
	var out strings.Builder
	c := u.command(args...)
	c.Stdout = &out
	c.Stderr = &out
	must(u.T, c.Start())
	defer time.AfterFunc(patience, func() { _ = c.Process.Kill() }).Stop()
	err := c.Wait()
	if c.ProcessState.ExitCode() != code || !regexp.MustCompile("(?s)"+pattern).MatchString(out.String()) ||
		strings.Contains(out.String(), "hunter2") {
		u.Fatalf("%s has ended with %v, want exit code %d and %s:\n%s", args, err, code, pattern, &out)
	}
	return out.String()
}

func (u *syncUser) start(flags ...string) *process {
	u.Helper()
	p := startProcess(u.T, func() *exec.Cmd { return u.command(u.sync(flags...)...) })
	wait.Equal(u.T, patience, "", func() string { return lacks(p.output(), allFollowing) })
	return p
}

func (u *syncUser) awaitEqual() {
	u.Helper()
	const query = "SELECT id, md5(item) FROM orders ORDER BY id"
	wait.Equal(u.T, patience, u.inSource(query), func() string { return u.inTarget(query) })
}

func (u *syncUser) expectNoTraces() {
	u.Helper()
	left := u.inSource(`TABLE pg_publication; SELECT * FROM pg_replication_slots WHERE database = current_database();
		SELECT relname FROM pg_class WHERE relreplident = 'f'; TABLE pg_event_trigger`)
	if files, _ := os.ReadDir(u.dir); left != "" || len(files) > 0 {
		u.Errorf("the source has %q, and the directory %v", left, files)
	}
}

func TestSyncCommand(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t)
	for name, test := range map[string]func(*syncUser){"refusals": testSyncRefusals, "folder": testSyncInAFolder,
		"brokers": testSyncOnACluster, "workers": testSyncOnWorkers, "lake": testSyncIntoALake,
		"mysql": testSyncOfMySQL, "large": testSyncOfLargeRows, "origin": testSyncFromAnotherSource,
		"spellings": testSyncOfNamesThatDifferInCase} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newSyncUser(t, server, name))
		})
	}
}

func testSyncRefusals(u *syncUser) {
	u.expect(2, "same database", "table", "sync", u.source, u.source)
	u.expect(1, "same database", "table", "sync", u.source, strings.Replace(u.source, "127.0.0.1", "localhost", 1))
	u.expect(1, "TARGET.*does not exist", "table", "sync", u.source, u.target+"2")
	u.expect(1, `"odrers" matches no table`, u.sync("--tables", "orders,odrers")...)
	u.expect(2, "--name", u.sync("--name", "../x")...)
	u.expect(2, "--tls=true is for a cluster", u.sync("--tls", "--dir", "state")...)
	u.expect(1, "there is no sync", u.sync("--remove")...)
	u.expect(1, "the sync is not in", "table", "reread", "orders", "--dir", "state")
	u.inSource("CREATE ROLE guest LOGIN; CREATE SCHEMA a; CREATE TABLE a.b (LIKE orders); CREATE TABLE a_b (LIKE orders)")
	u.expect(1, "SOURCE: .*replication(.*cannot be synced){3}", "table", "sync",
		strings.Replace(u.source, "//postgres", "//guest", 1), u.target)
	u.expect(1, "would both be copied to a_b", "table", "sync", u.source, "./lake")
	u.inTarget("CREATE TABLE orders (id integer)")
	u.expect(1, "TARGET: public.orders: ", u.sync()...)
	u.expectNoTraces()
	if tables := u.inTarget("SELECT relname FROM pg_stat_user_tables"); tables != "orders" {
		u.Errorf("the target has %q", tables)
	}
}

func testSyncInAFolder(u *syncUser) {
	u.inSource("CREATE TABLE brief (id integer PRIMARY KEY)")
	p := u.start("--log-level", "debug", "--tables", "orders,brief")
	u.expect(0, "public.orders +following", "table", "status")
	u.expect(1, "another troupe table sync runs in it", u.sync()...)
	u.expect(1, "runs elsewhere", u.sync("--dir", "other", "--remove")...)
	u.expect(1, `no table "odrers"`, "table", "reread", "odrers")

	// The row 0 stays only as long as the table is not read again.
	u.inTarget("INSERT INTO orders VALUES (0, 'planted')")
	u.inSource("INSERT INTO orders SELECT generate_series(2, 2000), 'rice'")
	p.Kill()
	u.expect(1, "public.orders +stopped.*not running", "table", "status")
	u.inSource("DELETE FROM orders WHERE id > 2; DROP TABLE brief; INSERT INTO orders VALUES (3000, 'salt')")
	p.Start()
	wait.Equal(u.T, patience, "0\n1\n2\n3000", func() string { return u.inTarget("SELECT id FROM orders ORDER BY id") })
	u.expect(0, "by the running sync", "table", "reread", "orders")
	u.awaitEqual()
	must(u.T, p.running.Process.Signal(os.Interrupt))
	must(u.T, p.running.Wait())
	if out := p.output(); !strings.Contains(out, "retains WAL") || strings.Contains(out, "hunter2") {
		u.Error("the output lacks the warning, or has the password")
	}

	u.inTarget("DELETE FROM orders")
	u.expect(0, "when the sync starts", "table", "reread", "public.orders")
	const events = `unlimited WAL: .*max_slot_wal_keep_size.*"event":"following"`
	for line := range strings.Lines(u.expect(0, events, u.sync("--until-idle", "1s", "--json")...)) {
		must(u.T, json.Unmarshal([]byte(line), new(map[string]any)))
	}
	must(u.T, filepath.WalkDir(u.dir, func(path string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(path)
		if bytes.Contains(content, []byte("hunter2")) || bytes.Contains(content, []byte("user_sync")) {
			u.Errorf("%s has a password", path)
		}
		return err
	}))
	u.expect(0, "Removed the slot", u.sync("--remove")...)
	u.expectNoTraces()
	u.awaitEqual()
	u.expect(1, "belongs to the sync folder-", u.sync("--name", "second")...)
}

func testSyncFromAnotherSource(u *syncUser) {
	first, other := u.source, newSyncUser(u.T, servers.StartPostgres(u.T), u.name)
	other.inSource("UPDATE orders SET item = 'rice'")
	for name, place := range map[string]string{"here": "--dir=state", "there": "-b=" + broker.Serve(u.T, nil)} {
		flags := []string{"--new-source", "--name", name, "--until-idle", "1s", place}
		u.source = first
		u.expect(0, allFollowing, u.sync(flags[1:]...)...)
		u.source = other.source
		u.expect(1, "another source.*--new-source", u.sync(flags[1:]...)...)
		u.awaitEqual()
		u.expect(0, allFollowing, u.sync(flags...)...)
		u.expect(0, allFollowing, u.sync(flags[1:]...)...)
		u.expect(0, "", "table", "diff", u.source, u.target)
		u.source = first
		u.expect(1, "another source", u.sync(flags[1:]...)...)
		u.inTarget("DROP TABLE orders")
	}
}

func testSyncOfLargeRows(u *syncUser) {
	u.inSource("INSERT INTO orders VALUES (2, repeat('tea', 8000000))")
	u.start("--dir", "state")
	u.inSource("UPDATE orders SET item = item || '!'")
	u.awaitEqual()
	wait.Until(u.T, patience, "the broker has deleted the copied records", func() bool {
		files, _ := filepath.Glob(filepath.Join(u.dir, "state/broker/topics/*/*/*"))
		return len(files) > 0 && !slices.ContainsFunc(files, func(path string) bool {
			info, err := os.Stat(path)
			return err == nil && info.Size() > 1<<20
		})
	})
}

func testSyncOnACluster(u *syncUser) {
	brokers := broker.Serve(u.T, nil)
	u.env = []string{"TROUPE_BOOTSTRAP=" + brokers}
	p := u.start()
	u.expect(1, "runs elsewhere", u.sync("-b", brokers)...)
	u.inTarget("DELETE FROM orders")
	u.expect(1, `no table "odrers"`, "table", "reread", "odrers", "-b", brokers)
	u.expect(0, "will be read again", "table", "reread", "orders", "-b", brokers)
	u.awaitEqual()
	u.expect(0, "orders", "consume", "troupe-connect-offsets", "--from", "start", "--until-end", "-b", brokers)
	p.Kill()
	u.expect(0, "Removed the sync's offsets and 1 topic", u.sync("--remove", "-b", brokers)...)
	u.expectNoTraces()
	u.expect(1, `no table "orders"`, "table", "reread", "orders", "-b", brokers)
	u.inSource("UPDATE orders SET item = 'rice'; ALTER TABLE orders ADD pin int DEFAULT 7")
	once := u.sync("--until-idle", "1s", "-b", brokers)
	u.expect(0, allFollowing, slices.Concat(once, []string{"--exclude-columns=pin"})...)
	u.expect(1, `this sync leaves out "pin"`, once...)
	u.expect(0, allFollowing, slices.Concat(once, []string{"--allow-columns=pin"})...)
	u.expect(0, allFollowing, once...)
	u.awaitSame("SELECT item, pin FROM orders")
	u.expect(0, "Removed the sync's offsets and 2 topics", u.sync("--remove", "-b", brokers)...)
}

func testSyncOnWorkers(u *syncUser) {
	brokers, address := broker.Serve(u.T, nil), freeAddress(u.T)
	file := u.expect(0, `\$\{env:TROUPE_SOURCE_PASSWORD}`, u.sync("--print", "--name", "shop")...)
	must(u.T, os.WriteFile(filepath.Join(u.dir, "sync.yaml"), []byte(file), 0o600))
	u.env = []string{"TROUPE_SOURCE_PASSWORD=" + syncPassword, "TROUPE_TARGET_PASSWORD=" + syncPassword}
	u.inSource("CREATE TABLE taken (id integer PRIMARY KEY)")
	u.inTarget("CREATE TABLE taken (id integer)")
	u.expect(1, "public.taken +stopped", "connect", "run", "sync.yaml", "--until-idle", "3s", "-b", brokers)
	startProcess(u.T, func() *exec.Cmd {
		return u.command("connect", "worker", "--listen", address, "-b", brokers, "--allow-env", "TROUPE_*_PASSWORD")
	})
	awaitREST(u.T, address)
	u.expect(0, "sync-shop-sink", "connect", "create", "sync.yaml", "--url", address)
	u.expect(0, "Nothing to change", "apply", "-f", "sync.yaml", "--connect", address, "-b", brokers)
	awaitMetric := func(name, rest string) {
		u.Helper()
		wait.Equal(u.T, patience, "", func() string {
			response, err := http.Get("http://" + address + "/metrics")
			must(u.T, err)
			defer response.Body.Close()
			body, _ := io.ReadAll(response.Body)
			return lacks(string(body), "troupe_connect_sync_"+name+`{connector="sync-shop-sink",`+rest)
		})
	}
	awaitMetric("table_phase", `table="public.orders",phase="following"} 1`)
	awaitMetric("table_behind_seconds", `table="public.orders"} 0`)
	u.expect(0, "public.taken is stopped", "connect", "list", "--url", address)
	u.expect(0, "public.taken +stopped.*public.orders +following", "connect", "status", "sync-shop-sink", "--url", address)
	u.expect(0, `"phase": "stopped"`, "connect", "status", "sync-shop-sink", "--url", address, "--json")
	u.expect(1, "the workers have this sync", u.sync("--name", "shop", "--remove", "-b", brokers)...)
	u.expect(1, "runs elsewhere", u.sync("--name", "shop", "--remove", "--dir", "state")...)
	u.inTarget("DELETE FROM orders")
	u.expect(0, "by sync-shop-source", "table", "reread", "orders", "--name", "shop", "-b", brokers)
	u.awaitEqual()
	u.expect(0, "paused", "connect", "pause", "sync-shop-sink", "--url", address)
	awaitMetric("tables", `phase="stopped"} 2`)
}

// testSyncIntoALake runs beside another sync of the same source.
func testSyncIntoALake(u *syncUser) {
	u.start()
	u.inSource("INSERT INTO orders VALUES (2, 'rice')")
	u.expect(0, allFollowing, "table", "sync", u.source, "./lake", "--until-idle", "1s")
	u.inSource("DELETE FROM orders WHERE id = 1")
	u.expect(0, allFollowing, "table", "sync", u.source, "./lake", "--until-idle", "1s")
	u.expect(0, "", "table", "diff", u.source, "./lake")
	u.expect(2, "choose with --name", "table", "status")
	u.awaitEqual()
}

// testSyncOfMySQL begins with an empty database, on a server that checks the password.
func testSyncOfMySQL(u *syncUser) {
	server := servers.StartMySQL(u.T)
	source, target := server.CreateDatabase(u.T, "shop"), server.CreateDatabase(u.T, "reports")
	source.Run("CREATE USER app IDENTIFIED BY '"+syncPassword+"'", "GRANT ALL ON *.* TO app")
	must(u.T, os.WriteFile(filepath.Join(u.dir, "password"), []byte(syncPassword+"\n"), 0o600))
	u.source = "mysql://app:" + syncPassword + "@" + server.Address() + "/shop"
	u.target = "mysql://app@" + server.Address() + "/reports"
	const login = "--target-password-file=password"
	u.expect(1, "same database", "table", "sync", u.source, strings.Replace(u.source, "127.0.0.1", "localhost", 1))
	u.expect(1, "TARGET", u.sync()...)
	u.expect(0, "no table to sync yet", u.sync(login, "--until-idle", "1s")...)
	source.Run("CREATE TABLE orders (id integer PRIMARY KEY)", "INSERT INTO orders VALUES (7)")
	p := u.start(login)
	u.expect(1, "runs elsewhere", u.sync(login, "--dir", "other")...)
	p.Kill()
	u.expect(0, "Removed the state", u.sync("--remove")...)
	if rows := target.Rows("SELECT id FROM orders"); !slices.Equal(rows, []string{"7"}) {
		u.Errorf("the copy has %q", rows)
	}
}

// testSyncOfNamesThatDifferInCase has a target in which both names stand for one table.
func testSyncOfNamesThatDifferInCase(u *syncUser) {
	server := servers.StartMariaDB(u.T, "--lower-case-table-names=1")
	target := server.CreateDatabase(u.T, "reports")
	u.target = "mysql://root@" + server.Address() + "/reports"
	expectCopy := func(table, want string) {
		u.Helper()
		if got := strings.Join(target.Rows("SELECT id FROM "+table+" ORDER BY id"), " "); got != want {
			u.Errorf("the copy %s has %q instead of %q", table, got, want)
		}
	}
	u.inSource(`CREATE TABLE "Pair" (id int PRIMARY KEY); CREATE TABLE pair (id int PRIMARY KEY)`)
	u.expect(1, `public.[Pp]air is stopped: its copy.*belongs to`, u.sync("--until-idle", "1s")...)
	u.inSource(`DROP TABLE "Pair", pair; CREATE TABLE "Orders" (id int PRIMARY KEY); INSERT INTO "Orders" VALUES (7);
		INSERT INTO orders VALUES (2)`)
	u.expect(1, `public.Orders is stopped: its copy belongs to`, u.sync("--until-idle", "1s")...)
	expectCopy("orders", "1 2")
}
