// Package servers starts the systems that connectors work with, on loopback and for one test.
package servers

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/transport/freeport"
)

// Postgres is a PostgreSQL server with logical replication. It trusts the user postgres.
type Postgres struct {
	Port string

	t        *testing.T
	bin, dir string
}

// StartPostgres starts a server, which ends with the test. settings are NAME=VALUE.
func StartPostgres(t *testing.T, settings ...string) *Postgres {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if path, err := exec.LookPath("initdb"); err == nil && len(found) == 0 {
		found = append(found, path)
	}
	broker.Need(t, len(found) == 0, "install PostgreSQL, such as Debian's package postgresql")
	return startPostgres(t, filepath.Dir(found[len(found)-1]), settings)
}

// StartPostgres13 starts that version.
func StartPostgres13(t *testing.T, settings ...string) *Postgres {
	t.Helper()
	return startPostgresVersion(t, "13", settings)
}

// StartPostgres18 starts that version.
func StartPostgres18(t *testing.T, settings ...string) *Postgres {
	t.Helper()
	return startPostgresVersion(t, "18", settings)
}

// startPostgresVersion finds the server outside the cache, which the user nobody cannot reach.
func startPostgresVersion(t *testing.T, version string, settings []string) *Postgres {
	t.Helper()
	home := "/var/tmp/troupe-postgres-" + version
	_, err := os.Stat(home + "/.complete")
	broker.Need(t, err != nil, "run .ci/install, which installs PostgreSQL "+version)
	return startPostgres(t, home+"/bin", settings)
}

func startPostgres(t *testing.T, bin string, settings []string) *Postgres {
	t.Helper()
	addresses, err := freeport.Find(1)
	must(t, err)
	p := &Postgres{t: t, bin: bin}
	_, p.Port, _ = net.SplitHostPort(addresses[0])
	p.dir, err = os.MkdirTemp("", "troupe-postgres-") // the user nobody cannot reach t.TempDir
	must(t, err)
	t.Cleanup(func() {
		p.Kill()
		if log, _ := os.ReadFile(filepath.Join(p.dir, "log")); t.Failed() {
			t.Logf("PostgreSQL's log:\n%s", log[max(0, len(log)-3000):])
		}
		os.RemoveAll(p.dir)
	})
	if os.Geteuid() == 0 {
		must(t, exec.Command("chown", "nobody", p.dir).Run())
	}
	must(t, p.run("initdb", "-D", p.dir, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync"))
	config := fmt.Sprintf("listen_addresses='127.0.0.1'\nport=%s\nunix_socket_directories=''\nwal_level=logical\nfsync=off\ntimezone=UTC\n"+
		"max_replication_slots=64\nmax_wal_senders=64\n", p.Port)
	for _, setting := range settings {
		config += setting + "\n"
	}
	must(t, os.WriteFile(filepath.Join(p.dir, "postgresql.auto.conf"), []byte(config), 0o644))
	p.Start()
	return p
}

// Command returns one for a program of PostgreSQL, such as pgbench.
func (p *Postgres) Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, filepath.Join(p.bin, program), args...)
	c.Env = append(os.Environ(), "PGHOST=127.0.0.1", "PGPORT="+p.Port, "PGUSER=postgres")
	return c
}

// run runs a program of the server, which refuses to run as root.
func (p *Postgres) run(program string, args ...string) error {
	line := append([]string{filepath.Join(p.bin, program)}, args...)
	if os.Geteuid() == 0 {
		line = append([]string{"runuser", "-u", "nobody", "--"}, line...)
	}
	c := exec.Command(line[0], line[1:]...)
	c.Dir = "/"
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", program, err, out)
	}
	return nil
}

// PID returns the process of which all others of the server are children.
func (p *Postgres) PID() int {
	p.t.Helper()
	file, err := os.ReadFile(filepath.Join(p.dir, "postmaster.pid"))
	must(p.t, err)
	var pid int
	_, err = fmt.Sscan(string(file), &pid)
	must(p.t, err)
	return pid
}

// Start starts the server again, and waits until it has recovered.
func (p *Postgres) Start() {
	p.t.Helper()
	must(p.t, p.run("pg_ctl", "start", "-w", "-D", p.dir, "-l", filepath.Join(p.dir, "log")))
}

// Kill ends all processes of the server without a checkpoint, so that the next start recovers.
func (p *Postgres) Kill() {
	_ = p.run("pg_ctl", "stop", "-w", "-D", p.dir, "-m", "immediate") // it may be down
}

// Backup copies the server's files, for which it stops it. restore kills the server, and starts it
// with that copy. Both break all connections.
func (p *Postgres) Backup() (restore func()) {
	p.t.Helper()
	backup := filepath.Join(p.t.TempDir(), "data")
	must(p.t, p.run("pg_ctl", "stop", "-w", "-D", p.dir, "-m", "fast"))
	must(p.t, exec.Command("cp", "-a", p.dir, backup).Run())
	p.Start()
	return func() {
		p.t.Helper()
		p.Kill()
		must(p.t, os.RemoveAll(p.dir))
		must(p.t, exec.Command("cp", "-a", backup, p.dir).Run())
		p.Start()
	}
}

// URL returns that of a database.
func (p *Postgres) URL(database string) string {
	return "postgres://postgres@127.0.0.1:" + p.Port + "/" + database + "?sslmode=disable"
}

// Connect returns a connection to a database, which is closed when the test ends.
func (p *Postgres) Connect(t *testing.T, database string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), p.URL(database))
	must(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		conn.Close(ctx)
	})
	return conn
}

// CreateDatabase creates a database, so that tests can share a server, and connects to it.
func (p *Postgres) CreateDatabase(t *testing.T, name string) *pgx.Conn {
	t.Helper()
	_, err := p.Connect(t, "postgres").Exec(t.Context(), "CREATE DATABASE "+pgx.Identifier{name}.Sanitize())
	must(t, err)
	return p.Connect(t, name)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
