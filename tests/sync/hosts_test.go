//go:build integration

package sync

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/tests/servers"
	"github.com/troupe-broker/troupe/tests/wait"
)

// host is a server that the seeds with surroundings share. At most one of its kinds is set, and
// none for Iceberg.
type host struct {
	postgres *servers.Postgres
	mysql    *servers.MySQL
	// replica copies mysql. A sync reads from it.
	replica *servers.MySQL
	lakes   server
}

// The hosts that a seed can draw.
var (
	postgresHosts = []string{"postgres 13", "postgres 15", "postgres 18", "postgres 18"}
	mysqlHosts    = []string{"mysql 8.4", "mysql 9", "mysql with invisible keys", "mysql replica", "mariadb",
		"mariadb in lower case"}
	targetHosts = []string{"postgres 15", "postgres 18", "postgres 18", "mysql 9", "mysql with invisible keys",
		"mariadb in lower case", "iceberg"}
)

func startHost(t *testing.T, name string) *host {
	const largePackets = "--max-allowed-packet=128M"
	slots := []string{"max_replication_slots=300", "max_wal_senders=40", "wal_retrieve_retry_interval=200ms"}
	switch name {
	case "postgres 13":
		return &host{postgres: servers.StartPostgres13(t, slots...)}
	case "postgres 15":
		return &host{postgres: servers.StartPostgres(t, slots...)}
	case "postgres 18":
		return &host{postgres: servers.StartPostgres18(t, append(slots, "max_active_replication_origins=300")...)}
	case "mysql 8.4":
		return &host{mysql: servers.StartMySQL84(t)}
	case "mysql 9":
		return &host{mysql: servers.StartMySQL(t)}
	case "mysql with invisible keys":
		return &host{mysql: servers.StartMySQL(t, "--sql-generate-invisible-primary-key=ON", "--max-execution-time=50")}
	case "mysql replica":
		return startReplica(t)
	case "mariadb":
		return &host{mysql: servers.StartMariaDB(t, largePackets)}
	case "mariadb in lower case":
		return &host{mysql: servers.StartMariaDB(t, largePackets, "--lower-case-table-names=1")}
	}
	return &host{lakes: startServer(t, name)}
}

// startReplica starts a replica of a primary whose version is older.
func startReplica(t *testing.T) *host {
	h := &host{mysql: servers.StartMySQL84(t, "--gtid-mode=ON", "--enforce-gtid-consistency=ON"),
		replica: servers.StartMySQL(t)}
	h.replica.Connect(t, "").Run("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = "+
		h.mysql.Port+", SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1", "START REPLICA")
	return h
}

// create creates a database. options are for PostgreSQL's CREATE DATABASE.
func (h *host) create(t *testing.T, options string) *database {
	switch {
	case h.postgres != nil:
		return newServer("postgres", func(t *testing.T, d *database) { createPostgres(t, h.postgres, d, options) })(t)
	case h.mysql == nil:
		return h.lakes(t)
	}
	d := newServer("mysql", func(t *testing.T, d *database) { createMySQL(t, h.mysql, d) })(t)
	if !h.mysql.IsMariaDB {
		d.run(t, "SET max_execution_time = 0")
	}
	return d
}

// awaitReplica waits until the replica has all that the primary has.
func (h *host) awaitReplica(t *testing.T, primary *database) {
	conn := h.replica.Connect(t, "")
	defer conn.Close()
	query := "SELECT GTID_SUBSET('" + primary.run(t, "SELECT @@gtid_executed") + "', @@gtid_executed)"
	wait.Until(t, patience, "the replica has caught up", func() bool { return conn.Rows(query)[0] == "1" })
}

// adminOf returns a function that runs a statement as a superuser in a PostgreSQL database. In the
// statement, $d is the name of d, and $me the process of the test's session there.
func (h *host) adminOf(t *testing.T, in string, d *database) func(sql string) error {
	conn := h.postgres.Connect(t, in)
	me := fmt.Sprintf("ALL (ARRAY[%s, pg_backend_pid()])", d.run(t, "SELECT pg_backend_pid()"))
	names := strings.NewReplacer("$d", d.name, "$me", me)
	return func(sql string) error {
		_, err := conn.Exec(context.Background(), names.Replace(sql))
		return err
	}
}
