package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// absentTable is a name for statements that must only reach the check of their privileges.
const absentTable = "troupe checks a privilege"

const errorsMax = 20

// checker validates a connector against its server. It tries each privilege with a statement that
// changes nothing, so roles, wildcards and partial revokes count as they do for the task.
type checker struct {
	*options
	db *mysql.Conn
	// account is the user's, quoted for GRANT.
	account string
	// grants are the statements that give the user what it lacks.
	grants []string
	errs   []error
	// hasSynced is set once table.sync has begun. A table's fault then stops only that table.
	hasSynced bool
	// hasStarted is set if the connector has an offset in this server's log.
	hasStarted bool
}

func newChecker(ctx context.Context, o *options, db *mysql.Conn) (*checker, error) {
	row, err := db.QueryRow(ctx, "SELECT CURRENT_USER()")
	if err != nil {
		return nil, err
	}
	user := row.Text(0)
	at := max(strings.LastIndexByte(user, '@'), 0)
	return &checker{options: o, db: db,
		account: mysql.Quote(user[:at]) + "@" + mysql.Quote(strings.TrimPrefix(user[at:], "@"))}, nil
}

func check(ctx context.Context, t *connect.Task) error {
	o, err := newOptions(t)
	if err != nil {
		return err
	}
	db, err := o.connect(ctx)
	if err != nil {
		return err
	}
	defer db.Close()
	c, err := newChecker(ctx, o, db)
	if err != nil {
		return err
	}
	if o.syncsTables {
		c.hasSynced = t.FindPositions != nil && len(t.FindPositions("table_sync", syncVersion)[t.Name]) > 0
	}
	// checkServer reports a server that does not answer this.
	if identity, _, err := readIdentity(ctx, db); err == nil && t.FindPositions != nil {
		c.hasStarted = len(t.FindPositions("server_identity", identity)[t.Name]) > 0
	}
	err = cmp.Or(db.ExecAll(ctx, "SET lock_wait_timeout = 1"), c.checkServer(ctx), c.checkTables(ctx))
	if errors.Is(staleIfBusy(err), errStale) {
		err = connect.Unavailable(err)
	}
	return errors.Join(append(c.errs, c.missingGrants(), err)...)
}

// missingGrants returns one error for all grants, since only a setting's first error is shown.
func (c *checker) missingGrants() error {
	if len(c.grants) == 0 {
		return nil
	}
	return connect.Invalid("database.user", "the user lacks a privilege: run %s; a role counts only if it is "+
		"the user's default", strings.Join(c.grants[:min(len(c.grants), errorsMax)], "; run "))
}

func (c *checker) refuse(setting, format string, args ...any) {
	if len(c.errs) < errorsMax {
		c.errs = append(c.errs, connect.Invalid(setting, format, args...))
	}
}

// needs takes the result of trying a privilege, and reports whether it is missing.
func (c *checker) needs(err error, privilege, on string) bool {
	grant := fmt.Sprintf("GRANT %s ON %s TO %s", privilege, on, c.account)
	if mysql.IsDenied(err) && !slices.Contains(c.grants, grant) {
		c.grants = append(c.grants, grant)
	}
	return mysql.IsDenied(err)
}

func (c *checker) checkServer(ctx context.Context) error {
	v, err := readVariables(ctx, c.db)
	if err != nil {
		return err
	}
	c.errs = append(c.errs, v.faults()...)
	if c.syncsTables && v.omitsReplicated() {
		c.refuse("database.hostname", replicaRemedy)
	}
	if v["server_id"] == fmt.Sprint(c.readerID) && !c.behavior.acceptsServersID {
		c.refuse("database.server.id", "that is the server's own ID: choose another, or remove the setting")
	}
	_, err = readEnd(ctx, c.db)
	c.needs(err, "REPLICATION CLIENT", "*.*")
	probe, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer probe.Close()
	c.needs(probe.TryBinlog(ctx), "REPLICATION SLAVE", "*.*")
	return nil
}

func (c *checker) checkTables(ctx context.Context) error {
	if c.hasSynced {
		return nil
	}
	dialect, err := schema.ReadServer(schema.On(ctx, c.db))
	if err != nil {
		return err
	}
	history, err := schema.NewHistory(dialect, c.Prefix, c.follows, nil)
	if err != nil {
		return err
	}
	if err := history.Load(schema.On(ctx, c.db)); err != nil {
		return err
	}
	tables := slices.DeleteFunc(history.Tables(), func(t *schema.Table) bool {
		return !c.captures(t.Name) || t.IsSequence
	})
	c.checkNamed(ctx, tables)
	defined := &definitions{options: c.options, db: c.db, history: history, dialect: dialect,
		hasStrictKeys: !c.behavior.acceptsNullableKeys}
	if c.syncsTables {
		return c.checkSynced(ctx, defined)
	}
	for i, t := range tables {
		if i == 0 || tables[i-1].Name.Database != t.Name.Database {
			c.checkLogged(ctx, t.Name.Database)
			c.checkCompressed(ctx, t.Name.Database)
			c.checkLocks(ctx, t.Name)
		}
		c.checkTable(ctx, defined.withKey(t))
	}
	err = c.checkCascades(ctx, defined)
	return cmp.Or(err, c.db.ExecAll(ctx, "DO 0")) // reports a lost connection
}

// checkNamed looks for what the lists name, since the catalog hides it from a user without grants.
func (c *checker) checkNamed(ctx context.Context, tables []*schema.Table) {
	for _, p := range c.Tables.Include {
		database, table, isFull := strings.Cut(p.Name, ".")
		name := schema.Name{Database: database, Table: table}
		if p.Name == "" || slices.ContainsFunc(tables, func(t *schema.Table) bool {
			return p.MatchString(t.Name.String())
		}) {
			continue
		}
		if isFull && c.captures(name) && c.needs(checkSyntax(ctx, c.db, touchQuery(name)), "SELECT", quoteTable(name)) {
			continue
		}
		if !c.behavior.awaitsTables {
			c.refuse("table.include.list", "the captured databases have no table %q: write DATABASE.TABLE", p.Name)
		}
	}
	if c.Tables.Include != nil {
		return
	}
	for _, p := range c.databases.Include {
		if p.Name != "" && !slices.ContainsFunc(tables, func(t *schema.Table) bool {
			return p.MatchString(t.Name.Database)
		}) {
			absent := schema.Name{Database: p.Name, Table: absentTable}
			c.needs(checkSyntax(ctx, c.db, touchQuery(absent)), "SELECT", mysql.Quote(p.Name)+".*")
		}
	}
}

// checkLogged refuses a database that the server's filters keep from the binlog.
func (c *checker) checkLogged(ctx context.Context, database string) {
	row, err := c.db.QueryRow(ctx, "SHOW MASTER STATUS")
	if mysql.Code(err) == mysql.CodeSyntax {
		row, _ = c.db.QueryRow(ctx, "SHOW BINARY LOG STATUS") // checkServer reports a refusal
	}
	lists := func(i int) bool {
		return strings.Contains(strings.ToLower(","+row.Text(i)+","), strings.ToLower(","+database+","))
	}
	const format = "the binlog lacks the database %s: leave it out, or start the server %s=%[1]s"
	if row.Text(2) != "" && !lists(2) {
		c.refuse("database.include.list", format, database, "with --binlog-do-db")
	} else if row.Text(2) == "" && lists(3) {
		c.refuse("database.include.list", format, database, "without --binlog-ignore-db")
	}
}

// checkCompressed refuses MariaDB's COMPRESSED columns, whose table maps cannot be read.
func (c *checker) checkCompressed(ctx context.Context, database string) {
	rows, err := c.db.Query(ctx, "SELECT TABLE_NAME, COLUMN_NAME FROM information_schema.COLUMNS "+
		"WHERE TABLE_SCHEMA = ? AND COLUMN_TYPE LIKE '% COMPRESSED*/'", database)
	if mysql.Code(err) != 0 {
		c.errs = append(c.errs, err)
	}
	for _, row := range rows {
		if name := (schema.Name{Database: database, Table: row.Text(0)}); c.captures(name) {
			c.refuseCompressed(name, row.Text(1))
		}
	}
}

func (c *checker) refuseCompressed(table schema.Name, column string) {
	c.refuse("table.include.list", "the column %s.%s is COMPRESSED, which is not supported: "+
		"alter it, or leave the table out", table, column)
}

// checkLocks asks for a way to lock the tables of a database. MariaDB needs none.
func (c *checker) checkLocks(ctx context.Context, first schema.Name) {
	if c.db.Version.IsMariaDB || !c.mayLock() || !c.isSnapshotted(first) {
		return
	}
	absent := mysql.Quote(first.Database, absentTable)
	if mysql.Code(c.db.ExecAll(ctx, "LOCK TABLES "+absent+" READ")) != mysql.CodeDatabaseDenied {
		return
	}
	if !c.mayLockGlobally() || mysql.IsDenied(c.db.ExecAll(ctx, "FLUSH LOCAL TABLES "+absent)) {
		c.grants = append(c.grants, fmt.Sprintf("GRANT LOCK TABLES ON %s.* TO %s, so that a snapshot can lock a busy "+
			"table for a moment, or set snapshot.locking.mode=none", mysql.Quote(first.Database), c.account))
	}
}

func (c *checker) checkTable(ctx context.Context, definition *schema.Table) {
	name := definition.Name
	// The catalog hides the columns that a user may not read, but the binlog has them.
	if c.needs(checkSyntax(ctx, c.db, "SELECT * FROM "+quoteTable(name)), "SELECT", quoteTable(name)) {
		return
	}
	t, err := c.describeTable(definition, nil, nil)
	if invalid, is := errors.AsType[*connect.SettingError](err); is {
		c.refuse(invalid.Setting, "%s", invalid.Message)
	} else if err != nil {
		c.refuse("table.include.list", "%v", err)
	}
	if err != nil {
		return
	}
	if query := c.Overrides[name.String()]; query != "" {
		if _, err := selectFromQuery(ctx, c.db, t, definition, query); isRequestFault(staleIfBusy(err)) {
			c.refuse("snapshot.select.statement.overrides."+name.String(), "%v", err)
		}
	}
	for _, custom := range c.Keys {
		for _, p := range custom.Columns {
			exists := slices.ContainsFunc(t.Columns, func(c *core.Column) bool { return p.MatchString(c.Name) })
			if custom.Table.Names(name.String()) && !exists && !c.behavior.awaitsTables {
				c.refuse("message.key.columns", "%s has no column %s", name, p.Source)
			}
		}
	}
}
