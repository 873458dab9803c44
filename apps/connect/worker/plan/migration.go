package plan

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// Releases up to 0.7.0 gave each name an edition, which chose its defaults. The migration turns an
// edition into the few forms that topics and tables depend on. All other defaults are today's.

const (
	// EditionSetting chose an edition. Only the migration reads it.
	EditionSetting = "troupe.edition"
	// javaMark among stored settings shows that they are not from 0.3.0. See [Mark]. Releases up to
	// 0.7.0 have stored "true", and only beside Java's names.
	javaMark = "__troupe.java"
)

// migratedClasses are the built-in connectors with settings that the migration concerns. A user's
// own connector can have settings of the same names.
var migratedClasses = []string{
	"io.confluent.connect.jdbc.JdbcSinkConnector",
	"io.confluent.connect.jdbc.JdbcSourceConnector",
	"io.debezium.connector.mysql.MySqlConnector",
	"io.debezium.connector.postgresql.PostgresConnector",
	"org.apache.iceberg.connect.IcebergSinkConnector",
}

// Migrate returns the format of a name that has none yet. It is empty for a new name. stored are
// the settings that a worker has stored, or nil, and chosen is the value of [EditionSetting].
func (c *Catalog) Migrate(stored map[string]string, chosen string, origin state.Origin) state.Format {
	if stored == nil && !origin.HasOffsets && origin.Edition == "" {
		return state.Format{}
	}
	var f state.Format
	if json.Unmarshal([]byte(stored[javaMark]), &f) == nil && f != nil {
		return f
	}
	f = state.Format{"timestamp.granularity": "connect_logical", "optional.fields": "false"}
	// 0.3.0 may have replaced a newer connector after a rollback, so its row outranks the records.
	if stored[javaMark] == "" && (!origin.IsAfter03 || c.namesJava(stored)) {
		f["behavior"] = "troupe"
		origin = state.Origin{}
	}
	chosen = strings.TrimSpace(chosen)
	if chosen != "" || !origin.HasDefaults {
		f["bigint.unsigned.handling.mode"] = "long"
	}
	if cmp.Or(chosen, origin.Edition) != "0.6" {
		f["string.format"] = "physical"
	}
	return f
}

// Rewrite returns a copy of stored settings without those that only restored an edition.
func (c *Catalog) Rewrite(stored map[string]string) map[string]string {
	all := maps.Clone(stored)
	delete(all, javaMark)
	delete(all, EditionSetting)
	connector, err := c.Connector(all["connector.class"])
	if err != nil || !slices.Contains(migratedClasses, connector.Class) {
		return all
	}
	delete(all, "interval.seconds")
	delete(all, "snapshot.altered.scope")
	// The user has written warn in order to go on. Two tables can no longer share a topic that way.
	for name, value := range map[string]string{"tables.merge": "true", "rename.check": "false",
		"topic.collisions": "fail"} {
		if strings.EqualFold(strings.TrimSpace(all[name]), "warn") {
			all[name] = value
		}
	}
	return all
}

// Mark returns settings as a worker stores them. They carry their name's format, or they would pass
// for those of 0.3.0 after a rollback, or if a failover has lost the format's record.
func Mark(settings map[string]string, f state.Format) map[string]string {
	all := maps.Clone(settings)
	delete(all, javaMark)
	if f["behavior"] == "" {
		encoded, _ := json.Marshal(f) // strings cannot fail
		all[javaMark] = string(encoded)
	}
	return all
}

// withFormat returns the settings of a connector with the defaults of its name.
func withFormat(connector *connect.Connector, f state.Format) []connect.Setting {
	all := Settings(connector)
	if !slices.Contains(migratedClasses, connector.Class) {
		return all
	}
	forms := maps.Clone(f)
	delete(forms, "behavior") // it decides on the class, before the settings are read
	return (&connect.JavaClass{Defaults: forms}).Adapt(all)
}

// withBehavior returns settings with the behavior of their name, unless they choose one.
func withBehavior(settings map[string]string, f state.Format) map[string]string {
	if f["behavior"] == "" || strings.TrimSpace(settings["behavior"]) != "" {
		return settings
	}
	all := maps.Clone(settings)
	all["behavior"] = f["behavior"]
	return all
}

// DescribeBehavior explains what Java's class names mean in settings, unless those choose a
// behavior. It also lists the forms that the name keeps and a new name would lack.
func (c *Catalog) DescribeBehavior(settings map[string]string, f state.Format) string {
	var parts []string
	switch {
	case strings.TrimSpace(settings["behavior"]) != "" || !(c.namesJava(settings) || namesJavaClass(c.Defaults)):
	case f["behavior"] == "":
		parts = append(parts, "its Java class names get Java's defaults and formats; behavior=troupe gives Troupe's")
	default:
		parts = append(parts, "it keeps the defaults and formats of Troupe 0.3.0, since its name dates from that "+
			"release; behavior=java gives Java's, and can move keys to other partitions")
	}
	if connector, java, err := c.Resolve(withBehavior(settings, f)); err == nil {
		newest := java.Adapt(Settings(connector))
		for i, s := range java.Adapt(withFormat(connector, f)) {
			if s.Default != newest[i].Default && settings[s.Name] == "" {
				parts = append(parts, "it keeps "+s.Name+"="+s.Default+" from the release that has created its name")
			}
		}
	}
	return strings.Join(parts, "; ")
}
