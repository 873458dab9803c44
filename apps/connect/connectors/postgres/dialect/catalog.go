package dialect

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/troupe-broker/troupe/apps/connect/connectors/postgres"
	"github.com/troupe-broker/troupe/apps/connect/database/polling"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const undefinedTable = "42P01"

// tablesSQL names the types as the JDBC driver does. $2 is the sink's table of offsets.
const tablesSQL = `SELECT current_database(), nspname, relname, type
FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace
JOIN (VALUES ('r', 'TABLE'), ('p', 'PARTITIONED TABLE'), ('v', 'VIEW'), ('m', 'MATERIALIZED VIEW'), ('f', 'FOREIGN TABLE'))
	types(kind, type) ON kind = relkind::text
WHERE nspname LIKE $1 AND nspname !~ '^pg_' AND nspname <> 'information_schema' AND relname <> $2 ORDER BY 2, 3`

func (db *database) Tables(ctx context.Context, schemaPattern string) (all []polling.Table, err error) {
	result := db.run(ctx, tablesSQL, schemaPattern, postgres.OffsetsTable).Read()
	for _, row := range result.Rows {
		all = append(all, polling.Table{Database: string(row[0]), Schema: string(row[1]), Name: string(row[2]), Type: string(row[3])})
	}
	return all, result.Err
}

// columnsInfoSQL has a row for each column of a result, given its table, number and type. A primary
// key does not cover the rows of tables that inherit from its table.
const columnsInfoSQL = `SELECT ` + postgres.NeverNullSQL + ` OR (SELECT typnotnull FROM pg_type WHERE oid = atttypid),
	attidentity <> '' OR EXISTS (SELECT FROM pg_attrdef WHERE adrelid = rel AND adnum = num AND pg_get_expr(adbin, rel) LIKE '%nextval(%'),
	EXISTS (SELECT FROM pg_constraint JOIN pg_class c ON c.oid = conrelid
		WHERE conrelid = rel AND contype = 'p' AND num = ANY (conkey) AND (relkind = 'p' OR NOT relhassubclass)),
	(SELECT typtype = 'e' FROM pg_type WHERE oid = type), scale(0::money::numeric)
FROM unnest($1::oid[], $2::int[], $3::oid[]) WITH ORDINALITY result(rel, num, type, place)
LEFT JOIN pg_attribute ON attrelid = rel AND attnum = num ORDER BY place`

// Describe runs a statement without rows. Its lock keeps the columns until the transaction ends.
func (db *database) Describe(ctx context.Context, from polling.Relation) ([]polling.Column, error) {
	reader := db.run(ctx, selectAll(from)+" LIMIT 0")
	fields := slices.Clone(reader.FieldDescriptions())
	if _, err := reader.Close(); postgres.SQLState(err) == undefinedTable {
		return nil, fmt.Errorf("%w: %w", polling.ErrNoTable, err)
	} else if err != nil {
		return nil, err
	}
	var tables, numbers, types []int64
	for _, f := range fields {
		tables = append(tables, int64(f.TableOID))
		numbers = append(numbers, int64(f.TableAttributeNumber))
		types = append(types, int64(f.DataTypeOID))
	}
	array := func(items []int64) string { return "{" + text.Join(items, ",") + "}" }
	result := db.run(ctx, columnsInfoSQL, array(tables), array(numbers), array(types)).Read()
	columns := make([]polling.Column, len(result.Rows))
	for i, row := range result.Rows {
		c := columnOf(fields[i])
		c.IsOptional = string(row[0]) != "t"
		c.IsSerial = string(row[1]) == "t"
		c.IsKey = string(row[2]) == "t" && from.Query == ""
		if string(row[3]) == "t" {
			c.Kind = polling.Text
		}
		if c.Kind == polling.Money {
			c.Scale, _ = strconv.Atoi(string(row[4]))
		}
		columns[i] = c
	}
	return columns, result.Err
}
