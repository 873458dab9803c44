package plan

import (
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// columnConverters returns NAME.* for each name in Debezium's setting "converters", if a connector
// has that. Unlike those of transforms, these settings have no common prefix.
func columnConverters(c *connect.Connector, settings map[string]string) (all []connect.Setting) {
	if s := connect.FindSetting(c.Settings, "converters"); s == nil || s.Kind != connect.List {
		return nil
	}
	for name := range strings.FieldsSeq(strings.ReplaceAll(settings["converters"], ",", " ")) {
		all = append(all, connect.Setting{Name: name + ".*"})
	}
	return all
}
