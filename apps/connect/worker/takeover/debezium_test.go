package takeover

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
)

func TestDeletesAreUnwrappedAsByTheInstalledDebezium(t *testing.T) {
	for _, c := range []struct{ version, given, want string }{
		{"2.7.3.Final", "", "/"}, {"3.1.0.Final", "rewrite", "rewrite/"},
		{"3.2.0.Final", "rewrite", "rewrite/tombstone"}, {"", "", "/"},
	} {
		settings := map[string]string{"transforms.row.type": unwrapClass, "transforms.row.delete.handling.mode": c.given}
		notes := pinDefaults(settings, debeziumVersion([]client.Plugin{{Class: unwrapClass},
			{Class: "org.example.Other", Version: "9.0"},
			{Class: "io.debezium.connector.postgresql.PostgresConnector", Version: c.version}}))
		if got := settings["transforms.row.delete.handling.mode"] + "/" + settings["transforms.row.delete.tombstone.handling.mode"]; got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
		if c.version == "2.7.3.Final" && (len(notes) != 1 || !strings.Contains(notes[0],
			"row.delete.handling.mode=drop")) {
			t.Errorf("the dry run shows %q", notes)
		}
	}
}

func TestConnectorThatDropsItsSlotIsBlocked(t *testing.T) {
	takeover := Takeover{Set: map[string]string{"slot.drop.on.stop": "false"}}
	for value, want := range map[string]string{"True": Blocked, "false": Ready} {
		if c := takeover.describe(client.Connector{Info: client.Info{Config: map[string]string{"slot.drop.on.stop": value}}}, nil); c.Result != want {
			t.Errorf("with %s it is %s, want %s", value, c.Result, want)
		}
	}
}

func TestSettingsThatDebeziumIgnoresAreLeftOut(t *testing.T) {
	const class = "io.debezium.connector.mysql.MySqlConnector"
	java := client.Connector{Info: client.Info{Config: map[string]string{"connector.class": "MySql",
		"database.whitelist": "a", "database.history.kafka.topic": "b", "topic.prefix": "c", "table.whitelist": "x"}}}
	takeover := Takeover{Set: map[string]string{"table.whitelist": "d"}}
	for version, want := range map[string]string{"1.9.7.Final": "abd", "2.0.0.Final": "cd", "": "abcd"} {
		plugins := []client.Plugin{{Class: class, Version: version}, {Class: unwrapClass, Version: "3.0"}}
		c := takeover.describe(java, plugins)
		s := c.settings
		got := s["database.whitelist"] + s["database.history.kafka.topic"] + s["topic.prefix"] + s["table.whitelist"]
		if got != want || len(c.pinned) == 0 {
			t.Errorf("version %q keeps %s, want %s, with the notes %q", version, got, want, c.pinned)
		}
	}
}
