package capture

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/connectors/mysql/schema"
	core "github.com/troupe-broker/troupe/apps/connect/database/capture"
	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

// describeShape describes a table at the position, for the rows of a query.
func (y *tracker) describeShape(t *syncedTable) (*table, *tablesync.Shape, error) {
	definition := y.tables.history.Table(t.name)
	if definition.Unknown != "" {
		return nil, nil, errors.New(definition.Unknown)
	}
	described, err := y.tables.newTable(withCatalogTypes(definition), nil)
	if err != nil {
		return nil, nil, err
	}
	shape, err := shapeOf(described.Table, definition)
	return described, shape, err
}

// withCatalogTypes removes the synonyms that give a column another form in Debezium. The catalog
// does not show them, and the forms of BOOLEAN and REAL lose values.
func withCatalogTypes(t *schema.Table) *schema.Table {
	plain := *t
	plain.Columns = slices.Clone(t.Columns)
	for i, c := range t.Columns {
		if c.IsBoolean() || c.Declared.Name == "JSON" || strings.HasPrefix(c.Declared.Name, "REAL") {
			plain.Columns[i].Declared.Name = strings.ToUpper(c.Type)
		}
	}
	return &plain
}

func shapeOf(t *core.Table, definition *schema.Table) (*tablesync.Shape, error) {
	for _, i := range t.Key {
		if c := definition.Columns[i]; slices.Contains(c.Labels, "") {
			return nil, fmt.Errorf("the key column %s of %s has an empty label, which reads like an invalid value: "+
				"rename that label", c.Name, t)
		}
	}
	return t.SyncShape(func(i int) string {
		c := &definition.Columns[i]
		switch {
		case c.Charset != "":
			return "text"
		case c.Type == "varbinary", strings.HasSuffix(c.Type, "blob"):
			return "blob"
		case c.IsUnsigned && strings.HasSuffix(c.Type, "int"):
			return c.Type + " unsigned"
		}
		return c.Type
	})
}

// isMasked relies on [shapeOf], which gives every other column a type.
func isMasked(c *tablesync.Column) bool { return c.Type == "" }

func (o *options) masksDigest() string {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q", o.Below("column.mask."), o.Below("column.truncate.")))
	return fmt.Sprintf("%x", digest[:8])
}
