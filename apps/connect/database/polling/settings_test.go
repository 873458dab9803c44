package polling

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestFieldsAreOptionalWithARegistry(t *testing.T) {
	const registry = "value.converter.schema.registry.url"
	for _, c := range []struct {
		values map[string]string
		// kept is the default that an older name keeps.
		kept string
		want bool
	}{
		{},
		{values: map[string]string{registry: "http://localhost:8081"}, want: true},
		{values: map[string]string{registry: "http://localhost:8081"}, kept: "false"},
		{values: map[string]string{"optional.fields": "true"}, kept: "false", want: true},
	} {
		config, err := connect.NewConfig([]connect.Setting{{Name: registry},
			{Name: "optional.fields", Kind: connect.Boolean, Default: c.kept}}, c.values)
		if err != nil || isAllOptional(config) != c.want {
			t.Errorf("%+v: got the opposite, or the error %v", c, err)
		}
	}
}
