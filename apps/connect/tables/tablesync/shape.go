// Package tablesync keeps the tables of a target equal to those of a source. It has the format in
// which a capture states its tables, and the sink that follows it. It has no stable API.
//
// All records of a table are in partition 0 of its topic, and each has a [Position]. A generation
// begins with a [Marker] that has the table's [Shape]. The table's rows follow, mixed with changes,
// and then a marker that ends the reading. A [Target] builds the generation aside until then.
// A sink that cannot continue a generation sends a [Request] for the next.
package tablesync

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Product is a kind of source. MariaDB counts as MySQL.
type Product string

// The products.
const Postgres, MySQL Product = "postgresql", "mysql"

// Name names a table of the source. Schema is the database in MySQL.
type Name struct {
	Product Product `json:"product"`
	Schema  string  `json:"schema"`
	Table   string  `json:"table"`
}

func (n Name) String() string { return n.Schema + "." + n.Table }

// InPostgres returns the name of the copy. An empty schema is the connection's.
func (n Name) InPostgres() (schema, table string) {
	if n.Product == MySQL {
		return "", n.Table
	}
	return n.Schema, n.Table
}

// InMySQL returns the name of the copy within the connection's database.
func (n Name) InMySQL() string {
	if n.Product == MySQL || n.Schema == "public" {
		return n.Table
	}
	return n.Schema + "_" + n.Table
}

// OwnPrefix begins the names of the tables that a sink keeps for itself.
const OwnPrefix = "troupe_sync_"

// IsOwn reports whether a table belongs to a sink. Such tables are neither synced nor compared.
func IsOwn(table string) bool { return strings.HasPrefix(table, OwnPrefix) }

// Shape has the columns of a table's events.
type Shape struct {
	Columns []Column `json:"columns"`
	// Key names the columns that identify a row. Without any, a generation has only inserts.
	Key []string `json:"key,omitempty"`
}

// Column is a field of the rows. Any column outside the key can be null.
type Column struct {
	Name string `json:"name"`
	// Schema is a result of [Essence].
	Schema *connect.Schema `json:"schema"`
	// Type is the source's built-in type in lower case and without a length, such as "jsonb",
	// "inet[]" or "bigint unsigned". A target may use it to refine Schema. It can be empty.
	Type string `json:"type,omitempty"`
	// Fill is the value that a new column has in the existing rows, from [EncodeFill]. nil is null.
	Fill json.RawMessage `json:"fill,omitempty"`
	// AsText is set by the sink after a [Misfit]. The target then stores the values as text.
	AsText bool `json:"as_text,omitempty"`
	// Declared is set by a PostgreSQL source. It can change within a generation.
	Declared *Declared `json:"declared,omitempty"`
	// Stored is set by a target that gives the column another type than Schema and Type imply.
	Stored string `json:"stored,omitempty"`
	// Remark is set by a target whose column answers queries differently, for the status.
	Remark string `json:"remark,omitempty"`
}

// Essence returns the part of a schema that gives its values their meaning.
func Essence(s *connect.Schema) *connect.Schema {
	if s == nil {
		return nil
	}
	e := &connect.Schema{Type: s.Type, Optional: true, Name: s.Name, Keys: Essence(s.Keys), Items: Essence(s.Items)}
	for name, value := range s.Parameters {
		if name == "allowed" || strings.HasPrefix(name, "__debezium.") {
			continue
		}
		if e.Parameters == nil {
			e.Parameters = map[string]string{}
		}
		e.Parameters[name] = value
	}
	for _, f := range s.Fields {
		e.Fields = append(e.Fields, connect.Field{Name: f.Name, Schema: Essence(f.Schema)})
	}
	return e
}

// Form returns a text that is equal for columns whose values mean the same.
func (c *Column) Form() string { return c.Type + string(mustJSON(c.Schema)) }

// Column returns nil if there is no column with the name.
func (s *Shape) Column(name string) *Column {
	if i := slices.IndexFunc(s.Columns, func(c Column) bool { return c.Name == name }); i >= 0 {
		return &s.Columns[i]
	}
	return nil
}

// check refuses a shape that no source would send.
func (s *Shape) check() error {
	const columnsMax = 4096
	if s == nil || len(s.Columns) == 0 || len(s.Columns) > columnsMax || len(s.Key) > len(s.Columns) {
		return fmt.Errorf("a table needs 1 to %d columns", columnsMax)
	}
	seen := map[string]bool{}
	for _, c := range s.Columns {
		if seen[c.Name] || !isWhole(c.Schema) {
			return fmt.Errorf("the column %.100q is repeated or has no type", c.Name)
		}
		seen[c.Name] = true
	}
	if slices.ContainsFunc(s.Key, func(name string) bool { return !seen[name] }) {
		return errors.New("a column of the key is missing")
	}
	return nil
}

func isWhole(s *connect.Schema) bool {
	switch {
	case s == nil || s.Type < connect.TypeInt8 || s.Type > connect.TypeStruct:
		return false
	case s.Type == connect.TypeArray:
		return isWhole(s.Items)
	case s.Type == connect.TypeMap:
		return isWhole(s.Keys) && isWhole(s.Items)
	}
	return !slices.ContainsFunc(s.Fields, func(f connect.Field) bool { return !isWhole(f.Schema) })
}

// mustJSON encodes one of this package's formats, all of which can be encoded.
func mustJSON(value any) []byte {
	encoded, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return encoded
}
