package capture

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql"
	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// schemaEvents has the schemas of include.schema.changes.
type schemaEvents struct{ key, value, change *connect.Schema }

// newSchemaEvents returns nil if the setting is off.
func (o *options) newSchemaEvents(flavor string, source *connect.Schema) *schemaEvents {
	if !o.Bool("include.schema.changes") {
		return nil
	}
	name, change := "io.debezium.connector."+flavor+".SchemaChange", schema.ChangeSchema()
	return &schemaEvents{
		change: change,
		key:    core.StructSchema(name+"Key", core.Required("databaseName", connect.TypeString)),
		value: core.StructSchema(name+"Value", connect.Field{Name: "source", Schema: source},
			core.Required("ts_ms", connect.TypeInt64), core.Optional("databaseName", connect.TypeString),
			core.Optional("schemaName", connect.TypeString), core.Optional("ddl", connect.TypeString),
			connect.Field{Name: "tableChanges", Schema: &connect.Schema{Type: connect.TypeArray, Items: change}}),
	}
}

// addSchemaEvent appends the event for a table, or for a database if the change names no table.
func (s *source) addSchemaEvent(c schema.Change, ddl string, sourceValues []any) {
	f, database, changes := s.schemaEvents, c.Name.Database, []any{}
	source := s.newSource(sourceValues)
	source.Values[core.SourceDatabase] = database
	if c.Name.Table != "" {
		if s.options.Bool(onlyCapturedDDL) && !s.tables.isCaptured(c.Name) {
			return
		}
		source.Values[sourceTable] = c.Name.Table
		changes = append(changes, c.Struct(f.change, s.options.Bool("include.schema.comments")))
	}
	s.events.Records = append(s.events.Records,
		connect.Record{Topic: s.options.Prefix, Partition: new(int32), Headers: s.events.Headers(),
			Key:   core.StructData(f.key, database),
			Value: core.StructData(f.value, source, time.Now().UnixMilli(), database, nil, ddl, changes)})
	s.events.Bytes += 4096 + 10*len(ddl)
}

func ofDatabase(name string) schema.Change { return schema.Change{Name: schema.Name{Database: name}} }

// addSchemaEvents appends those of a statement in the log.
func (s *source) addSchemaEvents(statement *schema.Statement, changes []schema.Change, source []any) {
	switch ddl := withoutLeadingComments(statement.Text); {
	case s.schemaEvents == nil:
	case statement.Kind == schema.KindDatabase && s.options.follows(statement.Database):
		s.addSchemaEvent(ofDatabase(statement.Database), ddl, source)
	case statement.Kind == schema.KindTable:
		for _, c := range changes {
			s.addSchemaEvent(c, ddlOf(c, ddl, len(statement.Tables)), source)
		}
	}
}

func withoutLeadingComments(ddl string) string {
	for {
		ddl = strings.TrimSpace(ddl)
		switch {
		case strings.HasPrefix(ddl, "/*") && !strings.HasPrefix(ddl, "/*!") && !strings.HasPrefix(ddl, "/*M!"):
			_, ddl, _ = strings.Cut(ddl, "*/")
		case strings.HasPrefix(ddl, "--"), strings.HasPrefix(ddl, "#"):
			_, ddl, _ = strings.Cut(ddl, "\n")
		default:
			return ddl
		}
	}
}

// ddlOf returns the part of a statement with some names that makes one change. So a consumer can
// run each event's statement.
func ddlOf(c schema.Change, ddl string, names int) string {
	quoted := mysql.Quote(c.Name.Database, c.Name.Table)
	// The server writes these itself.
	for _, verb := range []string{"DROP TABLE IF EXISTS ", "DROP TABLE "} {
		if strings.HasPrefix(ddl, verb) {
			return verb + quoted
		}
	}
	if names > 2 && c.Previous.Table != "" {
		return "RENAME TABLE " + mysql.Quote(c.Previous.Database, c.Previous.Table) + " TO " + quoted
	}
	return ddl
}

// addFirstSchemaEvents appends the statements that would create the tables as they are.
func (s *source) addFirstSchemaEvents(ctx context.Context) error {
	if s.schemaEvents == nil {
		return nil
	}
	row, err := s.db.QueryRow(ctx, "SELECT @@character_set_server, @@collation_server")
	source := s.snapshots.snapshotSource(&table{}, "true").Values
	s.addSchemaEvent(ofDatabase(""), "SET character_set_server="+row.Text(0)+", collation_server="+row.Text(1), source)
	tables := slices.DeleteFunc(s.tables.history.Tables(), func(t *schema.Table) bool {
		return t.Unknown != "" || t.IsSequence || (s.options.Bool(onlyCapturedDDL) && !s.tables.isCaptured(t.Name))
	})
	for _, t := range tables {
		drop := "DROP TABLE IF EXISTS " + mysql.Quote(t.Name.Database, t.Name.Table)
		s.addSchemaEvent(schema.Change{Type: "DROP", Name: t.Name}, drop, source)
	}
	for i, t := range tables {
		if err == nil && (i == 0 || tables[i-1].Name.Database != t.Name.Database) {
			err = s.addCreateDatabase(ctx, t.Name.Database, source)
		}
		if err == nil {
			err = s.addCreateTable(ctx, t, source)
		}
	}
	if !s.at.needsSnapshot() {
		last := s.events.Records[len(s.events.Records)-1].Value.Value.(*connect.Struct)
		last.Values[0].(*connect.Struct).Values[core.SourceSnapshot] = "last"
	}
	return err
}

func (s *source) addCreateDatabase(ctx context.Context, database string, source []any) error {
	row, err := s.db.QueryRow(ctx, "SELECT DEFAULT_CHARACTER_SET_NAME, DEFAULT_COLLATION_NAME "+
		"FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?", database)
	quoted := mysql.Quote(database)
	for _, ddl := range []string{"DROP DATABASE IF EXISTS " + quoted,
		"CREATE DATABASE " + quoted + " CHARSET " + row.Text(0) + " COLLATE " + row.Text(1), "USE " + quoted} {
		s.addSchemaEvent(ofDatabase(database), ddl, source)
	}
	return err
}

// addCreateTable leaves the statement empty if the table is gone, or the user may not see it.
func (s *source) addCreateTable(ctx context.Context, t *schema.Table, source []any) error {
	row, err := s.db.QueryRow(ctx, "SHOW CREATE TABLE "+mysql.Quote(t.Name.Database, t.Name.Table))
	if s.db.IsClosed() {
		return err
	}
	withoutSecrets := s.tables.dialect.Parse(&replication.QueryEvent{Query: []byte(row.Text(1))}).Text
	s.addSchemaEvent(schema.Change{Type: "CREATE", Name: t.Name, Table: t}, withoutSecrets, source)
	return nil
}
