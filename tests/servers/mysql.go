package servers

import (
	"cmp"
	"context"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"

	"github.com/troupe-broker/troupe/tests/wait"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// MySQL is a MySQL or MariaDB server with a binlog. Its user root has no password, and its server
// ID is its port.
type MySQL struct {
	Port      string
	IsMariaDB bool
	// Dir is the data directory. That of MySQL has the ca.pem of its certificate.
	Dir string
	// Flags are those of the next Start.
	Flags []string

	t             *testing.T
	home, program string
	process       *exec.Cmd
}

// StartMySQL starts MySQL, which ends with the test. Its binlog has the default settings, so 9.6
// has GTIDs. TEST_MYSQL_VERSION selects another version that .ci/mysql-tools has installed.
func StartMySQL(t *testing.T, flags ...string) *MySQL {
	t.Helper()
	return startMySQLVersion(t, cmp.Or(os.Getenv("TEST_MYSQL_VERSION"), "9.6"), flags)
}

// StartMySQL84 starts that version, whose binlog lacks cascades and GTIDs.
func StartMySQL84(t *testing.T, flags ...string) *MySQL {
	t.Helper()
	return startMySQLVersion(t, "8.4", flags)
}

func startMySQLVersion(t *testing.T, version string, flags []string) *MySQL {
	t.Helper()
	m := &MySQL{t: t, home: installed(t, "troupe-peers/mysql-"+version), program: "bin/mysqld"}
	m.create(append([]string{"--mysqlx=OFF", "--innodb-redo-log-capacity=32M", "--innodb-log-writer-threads=OFF",
		"--character-set-server=utf8mb4", "--collation-server=utf8mb4_unicode_ci"}, flags...))
	return m
}

// StartMariaDB starts MariaDB with a binlog of rows. It ends with the test.
func StartMariaDB(t *testing.T, flags ...string) *MySQL {
	t.Helper()
	m := &MySQL{IsMariaDB: true, t: t, home: installed(t, "troupe-peers/mariadb"), program: "usr/sbin/mariadbd"}
	m.create(append([]string{"--basedir=" + m.home + "/usr", "--log-bin=binlog", "--binlog-format=ROW",
		"--innodb-log-file-size=32M"}, flags...))
	return m
}

func (m *MySQL) create(flags []string) {
	t := m.t
	t.Helper()
	addresses, err := freeport.Find(1)
	must(t, err)
	_, m.Port, _ = net.SplitHostPort(addresses[0])
	account, err := user.Current()
	must(t, err)
	parent, err := os.MkdirTemp("", "troupe-mysql-") // t.TempDir is too long for a socket
	must(t, err)
	m.Dir = filepath.Join(parent, "data")
	t.Cleanup(func() {
		m.Kill()
		if log, _ := os.ReadFile(parent + "/error.log"); t.Failed() {
			t.Logf("the database's log:\n%s", log[max(0, len(log)-2000):])
		}
		os.RemoveAll(parent)
	})
	must(t, exec.Command("cp", "-a", m.home+"/empty", m.Dir).Run())
	// Commits reach the kernel without a sync, which is enough to survive Kill.
	m.Flags = slices.Concat([]string{"--no-defaults", "--user=" + account.Username, "--datadir=" + m.Dir,
		"--tmpdir=" + parent, "--socket=" + parent + "/socket", "--log-error=" + parent + "/error.log",
		"--bind-address=127.0.0.1", "--port=" + m.Port, "--server-id=" + m.Port, "--sync-binlog=0",
		"--innodb-flush-log-at-trx-commit=2", "--innodb-doublewrite=OFF", "--innodb-use-native-aio=OFF"}, flags)
	m.Start()
}

// Address returns HOST:PORT.
func (m *MySQL) Address() string { return "127.0.0.1:" + m.Port }

// PID returns the server's process.
func (m *MySQL) PID() int { return m.process.Process.Pid }

// Start starts the server again, and waits until it has recovered.
func (m *MySQL) Start() {
	m.t.Helper()
	c := m.command(context.Background(), m.program, m.Flags...)
	must(m.t, c.Start())
	m.process = c
	wait.For(m.t, 3*time.Minute, "the database's start", func() error {
		conn, err := client.Connect(m.Address(), "root", "", "")
		if err != nil {
			return err
		}
		return conn.Quit()
	})
}

// Kill ends the server at once, so that the next start recovers.
func (m *MySQL) Kill() {
	if m.process != nil {
		_ = m.process.Process.Kill() // it may have ended
		_ = m.process.Wait()
		m.process = nil
	}
}

// Backup copies the server's files. restore starts the server with that copy. Both kill it first.
func (m *MySQL) Backup() (restore func()) {
	m.t.Helper()
	backup := filepath.Join(m.t.TempDir(), "data")
	m.Kill()
	must(m.t, exec.Command("cp", "-a", m.Dir, backup).Run())
	m.Start()
	return func() {
		m.t.Helper()
		m.Kill()
		must(m.t, os.RemoveAll(m.Dir))
		must(m.t, exec.Command("cp", "-a", backup, m.Dir).Run())
		m.Start()
	}
}

func (m *MySQL) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, filepath.Join(m.home, program), args...)
	c.Env = []string{"PATH=" + os.Getenv("PATH"), "TZ=UTC", "LD_LIBRARY_PATH=" + m.home + "/libraries"}
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return c
}

// Client returns a command for the server's own client, as root.
func (m *MySQL) Client(ctx context.Context, args ...string) *exec.Cmd {
	program := "bin/mysql"
	if m.IsMariaDB {
		program = "usr/bin/mariadb"
	}
	login := []string{"--no-defaults", "-h127.0.0.1", "-P" + m.Port, "-uroot", "--default-character-set=utf8mb4"}
	return m.command(ctx, program, append(login, args...)...)
}

// OnlineSchemaChange returns a command that alters a table of MariaDB with pt-online-schema-change.
func (m *MySQL) OnlineSchemaChange(ctx context.Context, database, table, alter string) *exec.Cmd {
	c := m.command(ctx, "usr/bin/pt-online-schema-change", "--no-version-check", "--recursion-method=none",
		"--execute", "--alter", alter, "h=127.0.0.1,u=root,P="+m.Port+",D="+database+",t="+table)
	modules, _ := filepath.Glob(m.home + "/libraries/perl5/*")
	c.Env = append(c.Env, "PERL5LIB="+strings.Join(modules, ":"))
	return c
}

// JDBCURL returns that of a database, without a user.
func (m *MySQL) JDBCURL(database string) string {
	if m.IsMariaDB {
		return "jdbc:mariadb://" + m.Address() + "/" + database
	}
	return "jdbc:mysql://" + m.Address() + "/" + database
}

// MySQLConn is a session of root. Run and Rows fail its test after an error.
type MySQLConn struct {
	*client.Conn
	t *testing.T
}

// Connect returns a session, which is closed when the test ends. database can be empty.
func (m *MySQL) Connect(t *testing.T, database string) *MySQLConn {
	t.Helper()
	conn, err := client.Connect(m.Address(), "root", "", database)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	c := &MySQLConn{Conn: conn, t: t}
	c.Run("SET NAMES utf8mb4")
	return c
}

// CreateDatabase creates a database, so that tests can share a server, and connects to it.
func (m *MySQL) CreateDatabase(t *testing.T, name string) *MySQLConn {
	t.Helper()
	c := m.Connect(t, "")
	c.Run("CREATE DATABASE `" + strings.ReplaceAll(name, "`", "``") + "` CHARACTER SET utf8mb4")
	must(t, c.UseDB(name))
	return c
}

// Run executes statements in turn.
func (c *MySQLConn) Run(statements ...string) {
	c.t.Helper()
	for _, statement := range statements {
		if _, err := c.Execute(statement); err != nil {
			c.t.Fatalf("%.300s: %v", statement, err)
		}
	}
}

// Rows returns a line for each row of a query, such as "1|Ann|NULL".
func (c *MySQLConn) Rows(query string) (lines []string) {
	c.t.Helper()
	result, err := c.Execute(query)
	if err != nil {
		c.t.Fatalf("%.300s: %v", query, err)
	}
	for row, values := range result.Values {
		texts := make([]string, len(values))
		for column := range values {
			texts[column] = "NULL"
			if values[column].Value() != nil {
				texts[column], err = result.GetString(row, column)
				must(c.t, err)
			}
		}
		lines = append(lines, strings.Join(texts, "|"))
	}
	return lines
}
