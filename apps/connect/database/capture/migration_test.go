package capture

import (
	"cmp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/tables/tablestatus"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestOnlyProvenChangesAreHarmless(t *testing.T) {
	settings := []connect.Setting{Toggle("snapshot.altered.tables", "true", ""), {Name: "snapshot.mode"},
		Toggle("snapshot.added.defaults", "false", "")}
	for _, c := range []struct {
		kind               ChangeKind
		setting            string
		hasKey, readsAgain bool
		loss               string
	}{
		{ColumnKept, "", true, false, ""},
		{ColumnAdded, "snapshot.added.defaults=true", true, false, ""},
		{NotUnderstood, "", true, true, ""},
		{ChangeKind(99), "", false, false, tablestatus.MissingValues},
		{ColumnRenamed, "snapshot.altered.tables=false", true, false, tablestatus.MissingValues},
		{ColumnReplaced, "snapshot.mode=schema_only", true, false, tablestatus.MissingValues},
		{DefaultAdded, "", true, false, tablestatus.MissingValues},
		{DefaultAdded, "snapshot.added.defaults=true", true, true, ""},
		{RowsAdded, "", true, true, ""},
		{RowsAdded, "", false, false, tablestatus.MissingRows},
		{PartitionAttached, "", true, false, tablestatus.MissingRows},
		{RowsRemoved, "", true, false, tablestatus.MissingDeletes},
		{KeyChanged, "", true, false, tablestatus.MissingDeletes},
	} {
		name, value, _ := strings.Cut(cmp.Or(c.setting, "snapshot.mode=initial"), "=")
		config, err := connect.NewConfig(settings, map[string]string{name: value})
		if err != nil {
			t.Fatal(err)
		}
		v := (&Options{Config: config}).Judge(Migration{"shop.a", c.hasKey, []Change{c.kind.OfColumn("x")}})
		details := map[string]string{}
		task := &connect.SourceTask{Task: connect.Task{Report: func(name, value string) { details[name] = value }}}
		for _, n := range v.Notes {
			new(Notes).Add(task, n)
		}
		loss, _, _ := strings.Cut(tablestatus.DescribeLoss(details), ": shop.a")
		if v.ReadsAgain != c.readsAgain || loss != c.loss || (v.Notes == nil) != (c.loss == "" && !c.readsAgain) {
			t.Errorf("%+v: got %+v", c, v)
		}
	}
}
