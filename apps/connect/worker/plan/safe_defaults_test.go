package plan

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestStoredDefaultsSuitTheConnector(t *testing.T) {
	const outbox = " transforms=o transforms.o.type=EventRouter"
	catalog := testCatalog()
	capture := *catalog.Connectors[0]
	capture.Class = databaseClasses[2]
	capture.Aliases = []string{"PostgresConnector"}
	capture.Java = []connect.JavaClass{{Name: capture.Class}}
	capture.Settings = connect.Ignored("snapshot.altered.tables", "table.sync")
	names := []string{"strict.masks", "snapshot.added.defaults", "publication.all.inserts"}
	for _, name := range names {
		toggle := connect.Setting{Name: name, Kind: connect.Boolean, Default: "false"}
		capture.Settings = append(capture.Settings, toggle)
	}
	catalog.Connectors[0].Settings = capture.Settings
	catalog.Connectors = append(catalog.Connectors, &capture)
	catalog.Transforms = []*connect.Class[connect.Transform]{{Name: "EventRouter",
		New: func(connect.Use) (connect.Transform, error) { return nil, nil }}}
	earlier := catalog.DefaultsOf(nil, state.Origin{Stored: "0.6", IsAfter03: true,
		Defaults: `{"strict.masks":"true"}`})
	for _, c := range []struct {
		defaults       Defaults
		settings, want string
	}{
		{DefaultsAt(7), "PostgresConnector", "true true false"},
		{DefaultsAt(0), "PostgresConnector", "true true false"},
		{DefaultsAt(6), "PostgresConnector", "false false false"},
		{earlier, "PostgresConnector", "true false false"},
		{DefaultsAt(7), "PostgresConnector" + outbox, "true false true"},
		{DefaultsAt(7), "PostgresConnector snapshot.altered.tables=false", "true false false"},
		{DefaultsAt(7), "PostgresConnector strict.masks=false", "false true false"},
		{DefaultsAt(7), "PostgresConnector table.sync=true", "false false false"},
		{DefaultsAt(7), capture.Class, "false false false"},
		{DefaultsAt(7), "OwnSource", "false false false"},
	} {
		p, err := catalog.Plan(c.defaults.Apply(catalog.Mark(settingsOf("connector.class=" + c.settings))))
		if err != nil {
			t.Fatalf("%s: %v", c.settings, err)
		}
		var got []string
		for _, name := range names {
			got = append(got, p.Config.Text(name))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s with %v has %v, want %s", c.settings, c.defaults, got, c.want)
		}
	}
}
