package capture

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestStatementsDoNotBypassMasks(t *testing.T) {
	const mask = "column.mask.with.8.chars=shop.users.phone "
	for settings, isRefused := range map[string]bool{
		mask + "include.query=true":                               true,
		mask + "include.query=true include.query.with.masks=true": false,
		mask:                 false,
		"include.query=true": false,
	} {
		values := map[string]string{"database.hostname": "127.0.0.1", "database.user": "u", "topic.prefix": "shop"}
		for setting := range strings.FieldsSeq(settings) {
			name, value, _ := strings.Cut(setting, "=")
			values[name] = value
		}
		config, err := connect.NewConfig(Connector().Settings, values)
		if err != nil {
			t.Fatal(err)
		}
		_, err = newOptions(&connect.Task{Config: config})
		namesCause := err != nil && strings.Contains(err.Error(), "masked columns")
		if isRefused != (err != nil) || isRefused != namesCause {
			t.Errorf("%s: %v", settings, err)
		}
	}
}
