package schema

import (
	"encoding/json"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// plain turns the structs in a value into maps.
func plain(value any) any {
	switch v := value.(type) {
	case *connect.Struct:
		fields := map[string]any{}
		for i, f := range v.Schema.Fields {
			fields[f.Name] = plain(v.Values[i])
		}
		return fields
	case []any:
		for i := range v {
			v[i] = plain(v[i])
		}
	}
	return value
}

func importJSON(t *testing.T, h *History, text string) {
	var r DebeziumRecord
	must(t, json.Unmarshal([]byte(text), &r))
	h.Import(r)
}

func TestTableChangesReplaceDDLThatIsNotUnderstood(t *testing.T) {
	want := after(t, someServer(), "CREATE TABLE `a\"b` (id integer(5) unsigned zerofill AUTO_INCREMENT KEY,"+
		`paid boolean DEFAULT true, price decimal(8,2) DEFAULT 1, mood enum('it''s', 'a\\b') CHARSET latin1 NOT NULL,
		flags bit(3) DEFAULT 5, at timestamp(3) DEFAULT now(3) ON UPDATE now(3), note text COMMENT 'c')`).Tables()[0]
	change := Change{Type: verbCreate, Name: want.Name, Table: want}.Struct(ChangeSchema(), true)
	h := restored(t, someServer(), nil)
	importJSON(t, h, `{"ddl": "CREATE TABLE ?", "tableChanges": [`+asJSON(plain(change))+`]}`)
	equal(t, asJSON(h.Table(want.Name)), asJSON(want))
}

func TestImportedKeyStays(t *testing.T) {
	h := after(t, someServer(), "CREATE TABLE a (x int UNIQUE)")
	importJSON(t, h, `{"databaseName": "shop", "ddl": "DROP INDEX x ON a", "tableChanges": [{"type": "ALTER",
		"id": "\"shop\".\"a\"", "table": {"primaryKeyColumnNames": ["x"], "columns": [{"name": "x"}]}}]}`)
	h.Apply(parsed(h.server, "ALTER TABLE a ADD y int"))
	equal(t, describe(h), "a(x*,y)")
}
