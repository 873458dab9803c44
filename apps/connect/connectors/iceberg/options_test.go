package iceberg

import (
	"fmt"
	"strings"
	"testing"
)

func TestSettingsWithoutEffectAreRefused(t *testing.T) {
	for given, want := range map[string]string{
		"iceberg.control.topic=c iceberg.kafka.acks=all": "",
		"iceberg.tables=":                                           "name the tables",
		"iceberg.tables.dynamic-enabled=true":                       "remove one",
		"iceberg.tables.route-field=f":                              "no table would get",
		"iceberg.table.a.b.route-regex=x":                           "no effect without",
		"iceberg.table.a.c.id-columns=id":                           "does not list",
		"iceberg.table.a.b.upsert=true":                             "a table has id-columns",
		"iceberg.tables.default-id-columns=id":                      "no effect without",
		"iceberg.table.a.b.column-types=a:map<string,list<int>>":    "",
		"iceberg.table.a.b.column-types=a:map<string":               "COLUMN:TYPE",
		"iceberg.tables.default-column-types=a:date(seconds)":       "COLUMN:TYPE",
		"iceberg.table.a.b.renamed-columns=a":                       "OLD:NEW",
		"iceberg.table.a.b.renamed-columns=a:b,b:a":                 "latest name",
		"iceberg.tables.upsert-mode=true":                           "upsert-mode-enabled",
		"iceberg.tables.write-props.write.upsert.enabled=true":      "upsert-mode-enabled",
		"iceberg.tables.write-props.write.format.default=orc":       "only parquet",
		"iceberg.tables.auto-create-props.format-version=3":         "version",
		"iceberg.tables.default-partition-by=week(ts)":              "week",
		"iceberg.table.a.b.partition-by=days(ts),bucket(id,8),kind": "",
	} {
		values := map[string]string{tablesSetting: "a.b"}
		for setting := range strings.FieldsSeq(given) {
			name, value, _ := strings.Cut(setting, "=")
			values[name] = value
		}
		c, err := javaClasses()[0].NewConfig(settings(), values)
		if err == nil {
			_, err = newOptions(c)
		}
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s gives %v, want %q", given, err, want)
		}
	}
}
