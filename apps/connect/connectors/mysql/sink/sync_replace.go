package sink

import (
	"context"
	"fmt"
	"regexp"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/database/dbsink"
)

// findStatements takes pairs of a statement and a query. A row of the query has a database and one
// or two names, which complete the statement as DATABASE.FIRST and SECOND.
func (c copies) findStatements(ctx context.Context, pairs ...[2]string) (statements []string, err error) {
	for _, pair := range pairs {
		rows, err := c.Query(ctx, pair[1])
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			names := []any{mysql.Quote(row[0], row[1]), mysql.Quote(row[len(row)-1])}
			statements = append(statements, fmt.Sprintf(pair[0], names[:len(row)-1]...))
		}
	}
	return statements, nil
}

func (c copies) FindDependents(ctx context.Context, t *dbsink.Table, column string) ([]string, error) {
	return c.findStatements(ctx,
		[2]string{"DROP VIEW %s", "SELECT table_schema, table_name FROM information_schema.views WHERE " +
			"instr(view_definition, " + literal(t.SQL) + ") AND instr(view_definition, " +
			literal("."+mysql.Quote(column)) + ")"},
		[2]string{"ALTER TABLE %s DROP INDEX %s", "SELECT table_schema, table_name, index_name FROM " +
			"information_schema.statistics WHERE index_name <> 'PRIMARY' AND column_name = " + literal(column) +
			" AND " + isTable(t.Name)})
}

// Replace swaps the tables. Views and grants go by names, so they stay.
func (c copies) Replace(ctx context.Context, name dbsink.TableName, live, aside *dbsink.Table) error {
	renames := aside.SQL + " TO " + c.db.quote(name)
	if live != nil {
		if err := c.checkAttached(ctx, live.Name); err != nil {
			return err
		}
		if err := c.copyIndexes(ctx, live, aside); err != nil {
			return err
		}
		renames = live.SQL + " TO " + mysql.Quote(aside.Name.Schema, aside.Name.Table+"_old") + ", " + renames
	}
	delete(c.db.effects, aside.Name)
	if err := c.Alter(ctx, "RENAME TABLE "+renames); err != nil {
		return err
	}
	return c.db.run(ctx, "BEGIN")
}

// checkAttached returns an obstacle for triggers and foreign keys that a rename would take away.
func (c copies) checkAttached(ctx context.Context, name dbsink.TableName) error {
	pair := "(" + literal(name.Schema) + ", " + literal(name.Table) + ")"
	statements, err := c.findStatements(ctx,
		[2]string{"DROP TRIGGER %s", "SELECT trigger_schema, trigger_name FROM information_schema.triggers " +
			"WHERE (event_object_schema, event_object_table) = " + pair},
		[2]string{"ALTER TABLE %s DROP FOREIGN KEY %s", "SELECT constraint_schema, table_name, constraint_name FROM " +
			"information_schema.referential_constraints WHERE (constraint_schema, table_name) = " + pair +
			" OR (unique_constraint_schema, referenced_table_name) = " + pair})
	if statements != nil {
		return dbsink.InTheWay("its columns have changed", statements)
	}
	return err
}

// copyIndexes gives a table the user's indexes of another.
func (c copies) copyIndexes(ctx context.Context, from, to *dbsink.Table) error {
	const codeDuplicateIndex = 1061 // an earlier attempt has added it
	row, err := c.db.queryRow(ctx, "SHOW CREATE TABLE "+from.SQL)
	line := regexp.MustCompile("(?m)^  ((?:UNIQUE |FULLTEXT |SPATIAL )?KEY ((?:`[^`]*`)+|\\S+) .*?),?$")
	for _, found := range line.FindAllStringSubmatch(row.Text(1), -1) {
		switch err := c.Alter(ctx, "ALTER TABLE "+to.SQL+" ADD "+found[1]); {
		case err == nil, mysql.Code(err) == codeDuplicateIndex:
		case c.Classify(err) == dbsink.Outage, c.Classify(err) == dbsink.Locked:
			return err
		default:
			return dbsink.InTheWay(fmt.Sprintf("an index does not fit the new table (%v)", err),
				[]string{"ALTER TABLE " + from.SQL + " DROP INDEX " + found[2]})
		}
	}
	return err
}
