//go:build integration

package dialect

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/apps/connect/database/polling/pollingtest"
	"github.com/troupe-broker/troupe/tests/servers"
)

const own, confluent, aiven = "JdbcSource", "io.confluent.connect.jdbc.JdbcSourceConnector", "io.aiven.connect.jdbc.JdbcSourceConnector"

// TestPolling runs all tests on one server, each in a schema of its own.
func TestPolling(t *testing.T) {
	server := servers.StartPostgres(t, "statement_timeout=777s")
	for name, test := range map[string]func(*fixture){
		"types": testTypes, "modes": testModes, "ties": testCrashesWithinTies, "changed": testChangedTies, "java": testJavaOffsets,
		"zones": testTimeZones, "start": testStartAndDelay, "names": testNames, "refusals": testRefusals, "worker": testWorker,
		"conformance": testConformance, "filters": testFilters, "timeouts": testServersTimeoutsStay,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &fixture{conn: server.Connect(t, "postgres"), Fixture: pollingtest.New(t, polling.Connector(Dialect()),
				"connection.url="+server.URL("postgres")+"&currentSchema="+name, "schema.pattern="+name,
				"topic.prefix=db.", "poll.interval.ms=50")}
			f.exec("CREATE SCHEMA " + name + "; SET search_path = " + name)
			test(f)
		})
	}
}

type fixture struct {
	*pollingtest.Fixture
	conn *pgx.Conn
}

func (f *fixture) exec(sql string, args ...any) {
	f.Helper()
	_, err := f.conn.Exec(f.Context(), sql, args...)
	f.Must(err)
}
