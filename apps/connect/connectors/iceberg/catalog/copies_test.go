package catalog

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablesync"
)

func TestSyncNamesOfCopies(t *testing.T) {
	for _, c := range []struct {
		schema, table, namespace string
		isDirectory              bool
		want                     string
	}{
		{"sales", "orders", "", true, "sales_orders"},
		{"sales", "orders", "", false, "sales/orders"},
		{"sales", "orders", "copies", true, "copies/sales_orders"},
		{"public", "a.b", "x.y", false, "x/y/a.b"},
		{"public", "data", "copies", true, ""},
		{"..", "orders", "", false, ""},
		{"../x", "orders", "", true, ""},
	} {
		source := tablesync.Name{Product: tablesync.Postgres, Schema: c.schema, Table: c.table}
		n, err := CopyName(source, c.namespace, c.isDirectory)
		if (err != nil) != (c.want == "") || (err == nil && strings.Join(n.parts(), "/") != c.want) {
			t.Errorf("%+v gives %q, %v", c, n.parts(), err)
		}
	}
}
