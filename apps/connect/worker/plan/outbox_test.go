package plan

import (
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestOutboxKeepsEmptyArraysInJSON(t *testing.T) {
	const setting = "table.json.payload.empty.array.behavior"
	c, got := testCatalog(), ""
	c.Converters = append(c.Converters,
		&connect.Class[connect.Converter]{Name: "org.example.JsonConverter", New: c.Converters[0].New})
	c.Transforms = []*connect.Class[connect.Transform]{{Name: "org.example.EventRouter",
		Settings: []connect.Setting{{Name: setting}},
		New: func(u connect.Use) (connect.Transform, error) {
			got = u.Config.Text(setting)
			return nil, nil
		}}}
	for text, want := range map[string]string{
		"value.converter=Plain":                                             "",
		"value.converter=JsonConverter":                                     "optional_string",
		"value.converter=JsonConverter transforms.o." + setting + "=ignore": "ignore",
	} {
		_, err := c.PlanWith(settingsOf("transforms=o transforms.o.type=org.example.EventRouter "+text), nil)
		if err != nil || got != want {
			t.Errorf("%s: got %q and %v, want %q", text, got, err, want)
		}
	}
}
