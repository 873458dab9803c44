package iceberg

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/connectors/iceberg/icetest"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestSyncRefusesSettingsThatChangeCopies(t *testing.T) {
	for given, isRefused := range map[string]bool{
		"iceberg.tables=a":                                  true,
		"iceberg.tables.id-columns=a":                       true,
		"iceberg.table.a.column-types=b:int":                true,
		"iceberg.tables.default-commit-branch=b":            true,
		"iceberg.tables.auto-create-props.format-version=1": true,
		"metadata.columns=offset":                           true,
		"change.events=false":                               true,
		"change.events=true":                                false,
		"iceberg.tables.auto-create-props.gc.enabled=false": false,
		"namespace=a":                                       false,
	} {
		name, value, _ := strings.Cut(given, "=")
		c := icetest.Must(connect.NewConfig(settings(), map[string]string{"table.sync": "true", name: value}))
		if err := checkSync(c); (err != nil) != isRefused {
			t.Errorf("%s gives %v", given, err)
		}
	}
}
