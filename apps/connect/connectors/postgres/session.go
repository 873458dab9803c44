package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// loginParameters are sent with the login. A pooler refuses a login with most others.
var loginParameters = []string{"application_name", "client_encoding", "options", "replication"}

// textParameters decide the texts of values.
var textParameters = map[string]string{"DateStyle": "ISO, MDY", "IntervalStyle": "iso_8601", "TimeZone": "UTC",
	"extra_float_digits": "3", "bytea_output": "hex", "client_encoding": "UTF8", "standard_conforming_strings": "on",
	"array_nulls": "on", "xmloption": "content"}

// timeouts has the first major version with each limit that a server can set for applications. A
// reading takes as long as its table needs, and a session is idle while nothing changes.
var timeouts = map[string]int{"statement_timeout": 0, "idle_in_transaction_session_timeout": 0,
	"idle_session_timeout": 14, "transaction_timeout": 17}

var errSharedSession = errors.New("the pooler gives the session to other clients between transactions: " +
	"set its pool_mode to session, or connect to the server itself")

// configureSession gives a configuration the parameters, at the login or right after it.
func (s *Server) configureSession(c *pgconn.Config) {
	later := map[string]string{"application_name": "troupe connect"}
	maps.Copy(later, textParameters)
	maps.Copy(later, s.Parameters)
	c.RuntimeParams = map[string]string{}
	for _, name := range loginParameters {
		if value, has := later[name]; has {
			c.RuntimeParams[name] = value
			delete(later, name)
		}
	}
	c.AfterConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		if c.RuntimeParams["replication"] == "" {
			if err := checkSessionIsOwn(ctx, conn, c); err != nil {
				return err
			}
		}
		sql := setParametersSQL(later)
		if !s.KeepsTimeouts {
			sql = resetTimeoutsSQL(conn.ParameterStatus("server_version"), c.RuntimeParams["options"]) + sql
		}
		return conn.Exec(ctx, sql).Close()
	}
}

// resetTimeoutsSQL lifts the timeouts that the URL's options do not set.
func resetTimeoutsSQL(version, options string) (resets string) {
	var major int
	_, _ = fmt.Sscanf(version, "%d", &major) // an unknown version counts as the oldest
	options = strings.ReplaceAll(strings.ToLower(options), "-", "_")
	for _, name := range slices.Sorted(maps.Keys(timeouts)) {
		if major >= timeouts[name] && !strings.Contains(options, name+"=") {
			resets += "SET " + name + " = 0; "
		}
	}
	return resets
}

func setParametersSQL(parameters map[string]string) string {
	var calls []string
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		calls = append(calls, "pg_catalog.set_config("+Literal(name)+", "+Literal(parameters[name])+", false)")
	}
	return "SELECT " + strings.Join(calls, ", ")
}

// Literal returns a text for a statement, whatever standard_conforming_strings is.
func Literal(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, "'", "''").Replace(text) + "'"
}

// checkSessionIsOwn refuses a pooler in transaction mode, where our parameters would get lost and
// would reach other clients. No pooler reports its mode. So a mark is set in the session, which
// this connection must always see, and a second connection never.
func checkSessionIsOwn(ctx context.Context, conn *pgconn.PgConn, config *pgconn.Config) error {
	const rounds, patience = 3, 2 * time.Second
	const readMark = "SELECT pg_catalog.current_setting('troupe.session', true)"
	// A proxy that can change the server's session has its own key for cancelling statements.
	if pid, err := readValue(ctx, conn, "SELECT pg_catalog.pg_backend_pid()"); err != nil ||
		pid == fmt.Sprint(conn.PID()) {
		return err
	}
	mark := rand.Text()
	if err := conn.Exec(ctx, "SET troupe.session = '"+mark+"'").Close(); err != nil {
		return err
	}
	brief, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	config = config.Copy()
	config.AfterConnect = nil
	other, _ := pgconn.ConnectConfig(brief, config) // a pool of sessions may be exhausted
	if other != nil {
		defer Close(other)
	}
	for range rounds {
		own, err := readValue(ctx, conn, readMark)
		if err != nil {
			return err
		}
		var foreign string
		if other != nil {
			foreign, _ = readValue(brief, other, readMark) // it may wait for a session in vain
		}
		if own != mark || foreign == mark {
			return errSharedSession
		}
	}
	return nil
}

func readValue(ctx context.Context, conn *pgconn.PgConn, query string) (string, error) {
	results, err := conn.Exec(ctx, query).ReadAll()
	if err != nil || len(results) == 0 || len(results[0].Rows) == 0 {
		return "", err
	}
	return string(slices.Concat(results[0].Rows[0]...)), nil
}
