package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/apps/connect/worker/state"
	"github.com/troupe-broker/troupe/internal/client/level"
	"github.com/troupe-broker/troupe/sdk/connect"
)

// editionSetting lets the user choose another edition than the connector's name has.
const editionSetting = "troupe.edition"

// editionMark carries the name's edition among the settings of a plan. It is never stored, since
// earlier workers would refuse it.
const editionMark = "__troupe.edition"

// editionDefaults has the defaults of Java's classes where an edition differs from the newest. In
// edition 0.3, these classes apply only with behavior=java.
var editionDefaults = map[state.Edition]map[string]string{
	state.Edition03: defaultsOf04,
	state.Edition04: defaultsOf04,
}

var defaultsOf04 = map[string]string{
	"trust.values":           "false",
	"trust.tables":           "false",
	"reject.refused.rows":    "false",
	"offsets.table.optional": "false",
	"snapshot.after.gaps":    "true",
}

// databaseClasses are the connectors whose defaults have changed in edition 0.6, or are stored. A
// user's own connector can have settings of the same names.
var databaseClasses = []string{
	"io.confluent.connect.jdbc.JdbcSinkConnector",
	"io.debezium.connector.mysql.MySqlConnector",
	"io.debezium.connector.postgresql.PostgresConnector",
	"org.apache.iceberg.connect.IcebergSinkConnector",
}

// defaultsOf05 apply under any of their names, in all editions before 0.6.
var defaultsOf05 = map[string]string{
	"widen.columns":          "false",
	"interval.seconds":       "true",
	"tables.merge":           "warn",
	"rename.check":           "warn",
	"string.format":          "physical",
	"snapshot.altered.scope": "values",
	"topic.collisions":       "warn",
}

// editionOf returns the edition of a name; empty if the name is new. stored are the settings that a
// worker has stored, or nil.
//
// Without a sign of release 0.5.0, a connector that 0.4.0 may have created gets edition 0.4. That
// refuses a doubtful value instead of overwriting a row, and reads a table after a gap.
func (c *Catalog) editionOf(stored map[string]string, origin state.Origin) state.Edition {
	exists := stored != nil || origin.HasOffsets
	switch isAfter03 := origin.IsAfter03 || IsMarked(stored); {
	case c.LacksMark(stored): // 0.3.0 may have replaced a newer connector after a rollback
		return state.Edition03
	case !isAfter03 && (exists || origin.Stored != ""):
		return state.Edition03
	case origin.IsAfter03 && origin.Stored != "":
		return origin.Stored
	case origin.HasRulesOf05, exists && origin == state.Origin{}: // the latter is not read yet
		return state.Edition05
	case exists:
		return state.Edition04
	}
	return ""
}

// Defaults belong to a connector's name: an edition, and the values that were stored when it was
// created. The zero value means that the name is new.
type Defaults struct {
	edition state.Edition
	stored  string
}

// DefaultsOf returns the defaults of a name, by the rules of [Catalog.editionOf].
func (c *Catalog) DefaultsOf(stored map[string]string, origin state.Origin) Defaults {
	d := Defaults{edition: c.editionOf(stored, origin)}
	if d.edition == state.Edition06 {
		d.stored = origin.Defaults
	}
	return d
}

// DefaultsAt returns the defaults of a new name at a feature level, so that a rollback changes
// none. Kafka has the level 0.
func DefaultsAt(featureLevel int16) Defaults {
	switch {
	case featureLevel == 0 || featureLevel > level.Release060:
		return Defaults{state.Edition06, encodedSafeDefaults()}
	case featureLevel > level.Release050:
		return Defaults{edition: state.Edition06}
	case featureLevel > level.Release040:
		return Defaults{edition: state.Edition05}
	case featureLevel == level.Release040:
		return Defaults{edition: state.Edition04}
	}
	return Defaults{edition: state.Edition03}
}

// IsAfter03 reports whether Java's class names mean Java's behavior. Other names need no record
// while they have offsets or settings, from which their edition is inferred.
func (d Defaults) IsAfter03() bool { return d.edition != state.Edition03 }

// IsStored reports whether the topic of offsets names the edition.
func (d Defaults) IsStored(origin state.Origin) bool { return d.edition == origin.Stored }

// Records returns the records that store the defaults of a name. They must be committed no later
// than any change of its offsets.
func (d Defaults) Records(o *state.Offsets, name string) []*kgo.Record {
	if !d.IsAfter03() {
		return o.FirstEditionRecords(name)
	}
	return o.EditionRecords(name, d.edition, d.stored)
}

// Apply returns a copy of settings that [Catalog.Plan] reads with these defaults.
func (d Defaults) Apply(settings map[string]string) map[string]string {
	all := withEdition(settings, d.edition)
	if d.stored != "" && strings.TrimSpace(settings[editionSetting]) == "" {
		all[storedMark] = d.stored
	}
	return all
}

// PlanAlike reports whether settings mean the same with both defaults.
func (c *Catalog) PlanAlike(settings map[string]string, a, b Defaults) bool {
	return a.stored == b.stored && c.DescribeEdition(a.Apply(settings)) == c.DescribeEdition(b.Apply(settings))
}

// withEdition returns a copy of settings that [Catalog.Plan] reads with an edition's defaults.
func withEdition(settings map[string]string, e state.Edition) map[string]string {
	all := map[string]string{}
	maps.Copy(all, settings)
	all[editionMark] = string(e)
	return all
}

func editionIn(settings map[string]string) state.Edition {
	chosen := strings.TrimSpace(settings[editionSetting])
	return state.Edition(cmp.Or(chosen, settings[editionMark], string(state.Edition06)))
}

// OrdersKeysUnasked reports whether a sink without key.order gets that order at its first upsert.
// The tables of defaults lack this rule, since only a sink's records show whether it matters.
func OrdersKeysUnasked(settings map[string]string) bool {
	return editionIn(settings) >= state.Edition06
}

// withKeptDefaults returns a connector's own settings with the defaults of the edition in settings.
func withKeptDefaults(class string, own []connect.Setting, settings map[string]string) []connect.Setting {
	own = slices.Clone(own)
	isEarlier := editionIn(settings) < state.Edition06 && slices.Contains(databaseClasses, class)
	for i, s := range own {
		if value, differs := defaultsOf05[s.Name]; differs && isEarlier {
			own[i].Default = value
		}
	}
	return own
}

// keptDefaults returns the defaults of a Java class that the edition in settings replaces.
func keptDefaults(java *connect.JavaClass, settings map[string]string) map[string]string {
	// No earlier release than 0.5.0 has written to these databases.
	if url := settings["connection.url"]; strings.Contains(url, "mysql://") || strings.Contains(url, "mariadb://") {
		return nil
	}
	kept := maps.Clone(editionDefaults[editionIn(settings)])
	maps.DeleteFunc(kept, func(name, _ string) bool { return java.Defaults[name] == "" })
	return kept
}

// DescribeEdition lists the earlier defaults that a connector keeps without naming them. It is
// empty if there are none.
func (c *Catalog) DescribeEdition(settings map[string]string) string {
	connector, java, err := c.Resolve(settings)
	if err != nil || strings.TrimSpace(settings[editionSetting]) != "" {
		return ""
	}
	_, newestClass, _ := c.Resolve(withEdition(settings, state.Edition06))
	newest, release := newestClass.Adapt(connector.Settings), "0.5.0"
	var pairs []string
	for i, s := range java.Adapt(withKeptDefaults(connector.Class, connector.Settings, settings)) {
		if s.Default == newest[i].Default || settings[s.Name] != "" {
			continue
		}
		pairs = append(pairs, s.Name+"="+s.Default)
		if defaultsOf04[s.Name] != "" {
			release = "0.4.0"
		}
	}
	if len(pairs) == 0 {
		return ""
	}
	slices.Sort(pairs)
	return "it keeps defaults of Troupe " + release + ", since its name may date from that release or its feature " +
		"level: " + strings.Join(pairs, ", ") + "; " + editionSetting + "=0.6 gives the newer defaults"
}
