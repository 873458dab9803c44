package capture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// queryTimeout bounds every statement but those that read a table or create a slot.
const queryTimeout = 30 * time.Second

// generatedVersion is the first that can publish generated columns, and demands it for an identity.
const generatedVersion = 180000

// rawTextSQL makes a session send texts as they are stored.
const rawTextSQL = "SET client_encoding = 'SQL_ASCII'"

// Codes of PostgreSQL's errors.
const (
	lockTimeout     = "55P03"
	noPrivilege     = "42501"
	objectInUse     = "55006"
	undefinedObject = "42704"
	undefinedTable  = "42P01"
)

// database is a session. One goroutine uses it at a time.
type database struct {
	*options
	conn *pgx.Conn
	// identity differs between databases, and is the same on a physical replica.
	identity string
	// version is the server's, such as 150004.
	version int
	// moneyScale is the number of decimal places in the text of money.
	moneyScale int
	// isRaw is set if the server does not check the encoding of the texts that it sends.
	isRaw bool
	// builtinUses has the results of declaredSQL that cannot change.
	builtinUses map[typeUse]json.RawMessage
	// types has those of pg_catalog that were needed so far.
	types map[uint32]*dataType
}

// session returns the server with the parameters of all sessions.
func (o *options) session(application string) *postgres.Server {
	server := o.server
	server.Parameters = map[string]string{"application_name": application, "lock_timeout": "0", "row_security": "off",
		"jit": "off"}
	return &server
}

func (o *options) connect(ctx context.Context, application string) (*database, error) {
	const versionMin = 130000
	conn, err := o.session(application).Connect(ctx)
	if err != nil {
		return nil, err
	}
	d := &database{options: o, conn: conn, types: map[uint32]*dataType{}}
	err = d.scan(ctx, `SELECT current_setting('server_version_num')::int, scale(0::money::numeric)`, nil, &d.version, &d.moneyScale)
	if err == nil && d.version < versionMin {
		err = connect.Invalid("database.hostname", "PostgreSQL 13 or later is required")
	}
	if err == nil {
		err = d.scan(ctx, `SELECT system_identifier || '/' || d.oid FROM pg_control_system(), pg_database d WHERE datname = current_database()`,
			nil, &d.identity)
	}
	d.isRaw = tablesync.IsOn(o.Config) && conn.PgConn().ParameterStatus("server_encoding") == "SQL_ASCII"
	if err == nil && d.isRaw {
		err = d.exec(ctx, rawTextSQL)
	}
	if err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

func (d *database) close() { postgres.Close(d.conn.PgConn()) }

func (d *database) exec(ctx context.Context, statement string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	_, err := d.conn.Exec(ctx, statement, args...)
	return err
}

// scan reads one row. It returns pgx.ErrNoRows if there is none.
func (d *database) scan(ctx context.Context, query string, args []any, into ...any) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return d.conn.QueryRow(ctx, query, args...).Scan(into...)
}

// each reads the rows of a query into variables, and calls a function after each.
func (d *database) each(ctx context.Context, query string, args, into []any, row func()) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	rows, _ := d.conn.Query(ctx, query, args...)
	_, err := pgx.ForEachRow(rows, into, func() error {
		row()
		return nil
	})
	return err
}

// texts returns the first row of a query whose parameters and results are text; nil without a row.
func (d *database) texts(ctx context.Context, query string, args []string) ([][]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	result := d.conn.PgConn().ExecParams(ctx, query, parameters(args), nil, nil, nil).Read()
	if result.Err != nil || len(result.Rows) == 0 {
		return nil, result.Err
	}
	return result.Rows[0], nil
}

func parameters(args []string) (all [][]byte) {
	for _, arg := range args {
		all = append(all, []byte(arg))
	}
	return all
}

// dataType looks a type up.
func (d *database) dataType(ctx context.Context, oid uint32) (*dataType, error) {
	if t := d.types[oid]; t != nil {
		return t, nil
	}
	t := &dataType{}
	var base, item uint32
	err := d.scan(ctx, `SELECT t.typname, t.typnamespace = 'pg_catalog'::regnamespace OR t.typtype = 'e', t.typtypmod, t.typnotnull,
			t.typbasetype, coalesce(i.oid, 0), coalesce(i.typdelim, ','),
			(SELECT string_agg(enumlabel, ',' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid),
			coalesce((SELECT min(oprnamespace::regnamespace::text) FROM pg_opclass c JOIN pg_am m ON m.oid = opcmethod
				JOIN pg_amop ON (amopfamily, amoplefttype, amoprighttype) = (opcfamily, t.oid, t.oid)
				JOIN pg_operator o ON o.oid = amopopr
				WHERE opcintype = t.oid AND opcdefault AND amname = 'btree' AND NOT pg_operator_is_visible(o.oid)), '')
		FROM pg_type t LEFT JOIN pg_type i ON i.oid = t.typelem AND i.typarray = t.oid WHERE t.oid = $1`, []any{oid},
		&t.name, &t.isBuiltin, &t.modifier, &t.isRequired, &base, &item, &t.delimiter, &t.labels, &t.operators)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return t, nil
	case err != nil:
		return nil, err
	case base != 0:
		inner, err := d.dataType(ctx, base)
		if err != nil {
			return nil, err
		}
		domain := *inner
		domain.domain = t.name
		domain.modifier = max(t.modifier, inner.modifier)
		domain.isRequired = t.isRequired || inner.isRequired
		return &domain, nil
	case item != 0:
		t.item, err = d.dataType(ctx, item)
	}
	if oid < firstUserOID && err == nil {
		d.types[oid] = t
	}
	return t, err
}

func quote(parts ...string) string { return pgx.Identifier(parts).Sanitize() }

// isUntranslatable reports whether the server has failed to convert a text to UTF-8.
func isUntranslatable(err error) bool {
	const invalidBytes, noEquivalent = "22021", "22P05"
	state := postgres.SQLState(err)
	return state == invalidBytes || state == noEquivalent
}

// withRemedy adds what the user can do to an error of reading rows.
func withRemedy(err error) error {
	switch refusal, isServers := errors.AsType[*pgconn.PgError](err); {
	case !isServers:
	case refusal.Routine == "check_enable_rls":
		return fmt.Errorf("row-level security could hide rows: give the user BYPASSRLS, or exclude the table: %w", err)
	case isUntranslatable(err):
		return fmt.Errorf("a text is no UTF-8: correct it, and reset the offsets if a change has it: %w", err)
	}
	return err
}
