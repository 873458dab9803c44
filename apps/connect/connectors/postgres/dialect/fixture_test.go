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

// TestPolling runs all tests on one server, each in a database and a schema of its own.
func TestPolling(t *testing.T) {
	server := servers.StartPostgres(t, "statement_timeout=777s", "max_prepared_transactions=2")
	for name, test := range map[string]func(*fixture){
		"types": testTypes, "modes": testModes, "ties": testCrashesWithinTies, "changed": testChangedTies, "java": testJavaOffsets,
		"zones": testTimeZones, "start": testStartAndDelay, "names": testNames, "refusals": testRefusals, "worker": testWorker,
		"conformance": testConformance, "filters": testFilters, "timeouts": testServersTimeoutsStay,
		"slow": testSlowTransactions, "tie": testTieOutlastsAWait, "losses": testLosses,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &fixture{conn: server.CreateDatabase(t, name), Fixture: pollingtest.New(t,
				polling.Connector(Dialect()),
				"connection.url="+server.URL(name)+"&currentSchema="+name, "schema.pattern="+name,
				"topic.prefix=db.", "poll.interval.ms=50")}
			f.connect = func() *pgx.Conn { return server.Connect(t, name) }
			f.exec("CREATE SCHEMA " + name + "; SET search_path = " + name)
			test(f)
		})
	}
}

type fixture struct {
	*pollingtest.Fixture
	conn *pgx.Conn
	// connect opens another session.
	connect func() *pgx.Conn
}

func (f *fixture) exec(sql string, args ...any) {
	f.Helper()
	_, err := f.conn.Exec(f.Context(), sql, args...)
	f.Must(err)
}
