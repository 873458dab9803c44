package capture

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/binlog"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// inspection is what the catalog shows of a table that is to be synced.
type inspection struct {
	definition *schema.Table
	// rows is an estimate.
	rows   int64
	causes []schema.Write
}

// loggedEngines keep the rows that the binlog has for them, and no others.
var loggedEngines = []string{"innodb", "rocksdb", "myisam", "aria", "memory", "archive", "csv"}

// inspectTable adds to the checker's errors and grants whatever keeps a table from being synced.
func (c *checker) inspectTable(ctx context.Context, dialect *schema.Server, name schema.Name, logsCascades bool,
) (found inspection, err error) {
	// This also waits for DDL that is in the log, but not yet in the catalog.
	err = checkSyntax(ctx, c.db, "SELECT * FROM "+quoteTable(name))
	if c.needs(err, "SELECT", quoteTable(name)) {
		return found, nil
	}
	if err != nil {
		return found, err
	}
	const where = " WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?"
	row, err := c.db.QueryRow(ctx, "SELECT ENGINE, TABLE_ROWS, (SELECT MIN(COLUMN_NAME) FROM information_schema.COLUMNS"+
		where+" AND COLUMN_TYPE LIKE '% COMPRESSED*/') FROM information_schema.TABLES"+where,
		name.Database, name.Table, name.Database, name.Table)
	if err == nil {
		found.definition, err = dialect.ReadTable(schema.On(ctx, c.db), name)
	}
	switch {
	case err != nil:
		return found, err
	case found.definition == nil || row.Text(0) == "":
		return found, requestFault{fmt.Errorf("the catalog does not show the table %s", name)}
	case found.definition.Unknown != "":
		return found, requestFault{fmt.Errorf("%s cannot be read: %s", name, found.definition.Unknown)}
	case !slices.Contains(loggedEngines, strings.ToLower(row.Text(0))):
		c.refuse("table.include.list", "the binlog does not describe the rows of %s, which has the engine %s: "+
			"run ALTER TABLE %s ENGINE=InnoDB, or leave it out", name, row.Text(0), quoteTable(name))
	case row.Text(2) != "":
		c.refuseCompressed(name, row.Text(2))
	}
	found.rows = row.Int(1)
	c.checkLogged(ctx, name.Database)
	found.causes, err = c.readCauses(ctx, dialect, name, logsCascades)
	return found, err
}

// checkSynced refuses the tables that cannot be kept equal.
func (c *checker) checkSynced(ctx context.Context, tables *definitions) error {
	v, err := readVariables(ctx, c.db)
	if err != nil {
		return err
	}
	first := len(c.errs)
	for _, listed := range tables.capturedTables() {
		found, err := c.inspectTable(ctx, tables.dialect, listed.Name, v.logsCascades())
		if isMissing(err) || errors.Is(staleIfBusy(err), errStale) { // the task checks it later
			continue
		}
		if err != nil && !isRequestFault(err) {
			return err
		}
		if err == nil && found.definition != nil {
			err = c.checkShape(ctx, tables.withKey(found.definition))
		}
		if err != nil {
			c.refuse("table.include.list", "%v", err)
		}
	}
	if refusals := joinMessages(c.errs[first:]); refusals != "" { // a setting shows one error
		c.errs = append(c.errs[:first], connect.Invalid("table.include.list", "%s", refusals))
	}
	return tables.checkTopics()
}

func (c *checker) checkShape(ctx context.Context, definition *schema.Table) error {
	t, err := c.describeTable(definition, nil, nil)
	if err != nil {
		return err
	}
	database := definition.Name.Database
	if pagingKey(definition) == nil && !c.db.Version.IsMariaDB && c.mayLock() {
		refusal := c.db.ExecAll(ctx, "LOCK TABLES "+mysql.Quote(database, absentTable)+" READ")
		if mysql.Code(refusal) == mysql.CodeDatabaseDenied {
			c.needs(refusal, "LOCK TABLES", mysql.Quote(database)+".*")
		}
	}
	_, err = shapeOf(t, definition)
	return err
}

// joinMessages returns the texts of errors, each once and without its setting.
func joinMessages(errs []error) string {
	var messages []string
	for _, err := range errs {
		if invalid, is := errors.AsType[*connect.SettingError](err); is && !slices.Contains(messages, invalid.Message) {
			messages = append(messages, invalid.Message)
		}
	}
	return strings.Join(messages, "; ")
}

// inspectAtPosition returns errStale unless the catalog shows a table as it is at the position.
func (y *syncer) inspectAtPosition(ctx context.Context, t *syncedTable) (inspection, error) {
	c, err := newChecker(ctx, y.options, y.db)
	if err != nil {
		return inspection{}, err
	}
	found, fault := c.inspectTable(ctx, y.tables.dialect, t.name, y.logsCascades)
	if refusals := joinMessages(append(c.errs, c.missingGrants())); fault == nil && refusals != "" {
		fault = requestFault{errors.New(refusals)}
	}
	return found, cmp.Or(y.ruleOutDDL(ctx, y.at.Place, withParents(t.name, found.causes)), staleIfBusy(fault))
}

// ruleOutDDL returns errStale if DDL after a place names any of some tables.
func (y *syncer) ruleOutDDL(ctx context.Context, from binlog.Place, names []schema.Name) error {
	altered, err := y.tables.findAltered(ctx, from, names)
	if err == nil && altered != nil {
		return errStale
	}
	return asStreamError(err)
}
