//go:build integration

package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-broker/troupe/tests/servers"
)

func TestSessions(t *testing.T) {
	server := servers.StartPostgres18(t, "statement_timeout=50s", "transaction_timeout=51s", "idle_session_timeout=52s",
		"idle_in_transaction_session_timeout=53s", "intervalstyle=sql_standard")
	connect := func(address, parameters string) (*pgx.Conn, error) {
		var s Server
		if err := s.SetURL(Value{"url", "postgres://postgres@" + address + "/postgres?" + parameters}); err != nil {
			return nil, err
		}
		return s.Connect(t.Context())
	}
	const query = `SELECT string_agg(current_setting(name), ' ') FROM unnest('{statement_timeout, transaction_timeout,
		idle_session_timeout, idle_in_transaction_session_timeout, IntervalStyle, search_path}'::text[]) name`
	const usual, direct = `0 0 0 0 iso_8601 "$user", public`, "127.0.0.1:"
	const refusal = "url: the pooler gives the session to other clients between transactions"
	shared := server.StartPgBouncer(t, "pool_mode=transaction")
	rotating := server.StartPgBouncer(t, "pool_mode=transaction", "server_round_robin=1", "min_pool_size=3")
	for _, c := range []struct{ name, address, parameters, want string }{
		{"direct", direct + server.Port, "", usual},
		{"options", direct + server.Port, "options=-c%20statement_timeout=7s%20--idle-session-timeout=8s", "7s 0 8s 0 "},
		{"session", server.StartPgBouncer(t), `currentSchema="it's",b`, `0 0 0 0 iso_8601 "it's",b`},
		{"single session", server.StartPgBouncer(t, "default_pool_size=1"), "", usual},
		{"transaction", shared, "", refusal},
		{"in turn", rotating, "", refusal},
		{"statement", server.StartPgBouncer(t, "pool_mode=statement"), "", refusal},
	} {
		var got string
		conn, err := connect(c.address, c.parameters)
		if err == nil {
			err = conn.QueryRow(t.Context(), query).Scan(&got)
			Close(conn.PgConn())
		}
		if err != nil {
			got = fmt.Sprint(err)
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}

	other, err := pgx.Connect(t.Context(), "postgres://postgres@"+shared+"/postgres?sslmode=disable")
	if err != nil {
		t.Fatal(err)
	}
	defer Close(other.PgConn())
	got, err := readValue(t.Context(), other.PgConn(), query)
	if !strings.HasPrefix(got, "50s 51s 52s 53s sql_standard") {
		t.Errorf("another client of the pooler has %q: %v", got, err)
	}
}
