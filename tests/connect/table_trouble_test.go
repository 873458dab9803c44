//go:build integration

package connect

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// TestSyncCommandInTrouble covers S15 to S17.
func TestSyncCommandInTrouble(t *testing.T) {
	t.Parallel()
	server := servers.StartPostgres(t)
	for name, test := range map[string]func(*syncUser){
		"huge": testSyncOfAHugeRow, "limited": testSyncOfMySQLAboveATopicsLimit, "outage": testSyncThroughAnOutage,
		"packet": testSyncOfARowAboveTheTargetsLimit,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newSyncUser(t, server, name))
		})
	}
}

// awaitOutput waits until a process has printed a text so many times.
func (u *syncUser) awaitOutput(p *process, text string, count int) {
	u.Helper()
	wait.Until(u.T, patience, "the output has "+text, func() bool { return strings.Count(p.output(), text) >= count })
}

func (u *syncUser) awaitCopy(query, want string) {
	u.Helper()
	wait.Equal(u.T, patience, want, func() string { return u.inTarget(query) })
}

// testSyncOfAHugeRow meets the row in the stream, and then in a reading.
func testSyncOfAHugeRow(u *syncUser) {
	const cause = `the row {"id":7} cannot be synced: its record has 72,`
	u.inSource("CREATE TABLE files (id integer PRIMARY KEY, content text); INSERT INTO files VALUES (1, 'a')")
	p := u.start()
	// JSON has six bytes for each of these characters.
	u.inSource("INSERT INTO files VALUES (7, repeat(chr(1), 12000000)), (8, 'b'); INSERT INTO orders VALUES (2, 'rice')")
	u.awaitOutput(p, "public.files is stopped: "+cause, 1)
	u.inSource("INSERT INTO orders VALUES (3, 'salt')")
	u.awaitEqual()
	u.expect(1, "public.files +stopped.*change or delete that row.*public.orders +following", "table", "status")
	u.awaitCopy("SELECT id FROM files", "1")
	u.inSource("DELETE FROM files WHERE id = 7")
	u.awaitCopy("SELECT id FROM files ORDER BY id", "1\n8")
	u.awaitOutput(p, allFollowing, 2)
	u.expect(0, "2 following", "table", "status")
	if strings.Contains(p.output(), "trying again") {
		u.Error("a task has failed")
	}
}

// testSyncOfMySQLAboveATopicsLimit meets a row in the first reading, and another in the stream.
func testSyncOfMySQLAboveATopicsLimit(u *syncUser) {
	server, brokers := servers.StartMariaDB(u.T), broker.Serve(u.T, nil)
	source := server.CreateDatabase(u.T, "shop")
	u.source = "mysql://root@" + server.Address() + "/shop"
	u.expect(0, "", "topic", "create", "sync-a.shop.files", "--config", "max.message.bytes=100000", "-b", brokers)
	source.Run("CREATE TABLE orders (id integer PRIMARY KEY)",
		"CREATE TABLE files (id integer PRIMARY KEY, content longblob)",
		"INSERT INTO files VALUES (1, repeat('x', 100000)), (2, 'b')")
	const stopped = `shop.files is stopped: the row {"id":%d} cannot be synced`
	u.expect(1, `shop.files is stopped.*the limit is 100,000`, u.sync("--name=a", "--until-idle=1s", "-b", brokers)...)
	source.Run("UPDATE files SET content = 'a' WHERE id = 1")
	p := u.start("--name=a", "-b", brokers)
	source.Run("UPDATE files SET content = repeat('x', 100000) WHERE id = 2", "INSERT INTO orders VALUES (5)")
	u.awaitOutput(p, fmt.Sprintf(stopped, 2), 1)
	u.awaitCopy("SELECT id FROM orders", "5")
	source.Run("DELETE FROM files WHERE id = 2")
	u.expect(0, "will be read again", "table", "reread", "files", "-b", brokers)
	u.awaitCopy("SELECT id FROM files", "1")
}

func testSyncOfARowAboveTheTargetsLimit(u *syncUser) {
	server := servers.StartMariaDB(u.T, "--max-allowed-packet=1M")
	target := server.CreateDatabase(u.T, "reports")
	u.target = "mysql://root@" + server.Address() + "/reports"
	u.inSource("CREATE TABLE files (id integer PRIMARY KEY, content text); INSERT INTO files VALUES (7, repeat('x', 3000000))")
	u.expect(1, `public.files is stopped: the row {"id":7}.*max_allowed_packet.*1 stopped, 1 following`,
		u.sync("--until-idle=1s")...)
	if rows := target.Rows("SELECT item FROM orders"); fmt.Sprint(rows) != "[tea]" {
		u.Errorf("the other table has %q", rows)
	}
}

// TestSyncCommandWaitsForATransaction has a server of its own, since every new slot there waits.
func TestSyncCommandWaitsForATransaction(t *testing.T) {
	t.Parallel()
	u := newSyncUser(t, servers.StartPostgres(t), "waiting")
	open, err := u.server.Connect(t, u.name).Begin(t.Context())
	must(t, err)
	_, err = open.Exec(t.Context(), "SELECT txid_current()")
	must(t, err)
	p := startProcess(t, func() *exec.Cmd { return u.command(u.sync()...) })
	u.awaitStatus("SOURCE, snapshot: waits for open transactions to end")
	must(t, open.Rollback(t.Context()))
	u.awaitOutput(p, allFollowing, 1)
}

func (u *syncUser) awaitStatus(text string, flags ...string) {
	u.Helper()
	wait.Equal(u.T, patience, "", func() string {
		status := u.command(append([]string{"table", "status"}, flags...)...)
		out, _ := status.CombinedOutput() // any exit code will do
		return lacks(string(out), text)
	})
}

// mountSmallDisk returns the directory of a disk with 32 MiB.
func (u *syncUser) mountSmallDisk() string {
	dir := u.TempDir()
	err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=32m")
	broker.Need(u.T, err != nil, fmt.Sprintf("a small disk cannot be mounted (%v): run the test as root", err))
	u.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	return dir
}

func (u *syncUser) setTargetUp(isUp bool) {
	sql(u.T, u.server, fmt.Sprintf(`ALTER DATABASE %s_copy ALLOW_CONNECTIONS %v;
		SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '%[1]s_copy'`, u.name, isUp))
}

// addMegabytes inserts rows that do not compress, in a transaction for each megabyte.
func (u *syncUser) addMegabytes(count int) {
	u.inSource(strings.Repeat(`INSERT INTO orders SELECT (SELECT max(id) FROM orders) + n,
		(SELECT string_agg(md5(concat(random(), n, part)), '') FROM generate_series(1, 3200) part)
		FROM generate_series(1, 10) n;`, count))
}

func testSyncThroughAnOutage(u *syncUser) {
	dir := "--dir=" + u.mountSmallDisk()
	p := u.start(dir)
	u.inTarget("INSERT INTO orders VALUES (0, 'gone after another reading')")
	u.setTargetUp(false)
	u.addMegabytes(40)
	u.awaitStatus("SOURCE, backlog: the source is paused, since", dir)
	u.setTargetUp(true)
	u.awaitCopy("SELECT count(*) FROM orders", "402")
	u.awaitOutput(p, allFollowing, 2)
}
