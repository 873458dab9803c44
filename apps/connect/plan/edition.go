package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/state"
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

// EditionOf returns the edition of a name; empty if the name is new. stored are the settings that a
// worker has stored, or nil.
//
// Without a sign of release 0.5.0, a connector that 0.4.0 may have created gets edition 0.4. That
// refuses a doubtful value instead of overwriting a row, and reads a table after a gap.
func (c *Catalog) EditionOf(stored map[string]string, origin state.Origin) state.Edition {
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

// WithEdition returns a copy of settings that [Catalog.Plan] reads with an edition's defaults.
func WithEdition(settings map[string]string, e state.Edition) map[string]string {
	all := map[string]string{}
	maps.Copy(all, settings)
	all[editionMark] = string(e)
	return all
}

// keptDefaults returns the defaults of a Java class that the edition in settings replaces.
func keptDefaults(java *connect.JavaClass, settings map[string]string) map[string]string {
	// No earlier release than 0.5.0 has written to these databases.
	if url := settings["connection.url"]; strings.Contains(url, "mysql://") || strings.Contains(url, "mariadb://") {
		return nil
	}
	edition := cmp.Or(strings.TrimSpace(settings[editionSetting]), settings[editionMark])
	kept := maps.Clone(editionDefaults[state.Edition(edition)])
	maps.DeleteFunc(kept, func(name, _ string) bool { return java.Defaults[name] == "" })
	return kept
}

// DescribeEdition lists the earlier defaults that a connector keeps without naming them. It is
// empty if there are none.
func (c *Catalog) DescribeEdition(settings map[string]string) string {
	_, java, _ := c.Resolve(settings)
	if java == nil || strings.TrimSpace(settings[editionSetting]) != "" {
		return ""
	}
	var pairs []string
	for name, value := range keptDefaults(java, settings) {
		if settings[name] == "" {
			pairs = append(pairs, name+"="+value)
		}
	}
	if len(pairs) == 0 {
		return ""
	}
	slices.Sort(pairs)
	return "it keeps defaults of Troupe 0.4.0, since its name may date from that release or its feature level: " +
		strings.Join(pairs, ", ") + "; " + editionSetting + "=0.5 gives the newer defaults"
}
