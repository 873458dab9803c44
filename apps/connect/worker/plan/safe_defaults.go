package plan

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// storedMark carries a name's stored defaults among the settings of a plan, as JSON.
const storedMark = "__troupe.defaults"

// safeDefaults are stored with each new name. A later change of this table does not reach the names
// that exist, so it needs no edition. They apply under our own class names only.
var safeDefaults = map[string]string{
	"snapshot.added.defaults":       "true",
	"strict.masks":                  "true",
	"include.query.with.masks":      "false",
	"bigint.unsigned.handling.mode": "precise",
	"stream.new.tables":             "true",
	"publication.all.inserts":       "true",
	"missing.field":                 "fail",
}

func encodedSafeDefaults() string {
	encoded, _ := json.Marshal(safeDefaults) // strings cannot fail
	return string(encoded)
}

// storedDefaults returns the stored defaults that suit a name's settings. A sync fixes its own
// values.
func storedDefaults(settings map[string]string) (all map[string]string) {
	is := func(name, value string) bool { return strings.EqualFold(strings.TrimSpace(settings[name]), value) }
	if json.Unmarshal([]byte(settings[storedMark]), &all) != nil || is("table.sync", "true") {
		return nil
	}
	isOutbox := routesOutbox(settings)
	// An outbox that is read again repeats its events.
	if isOutbox || is("snapshot.altered.tables", "false") {
		delete(all, "snapshot.added.defaults")
	}
	if !isOutbox { // other tables get a snapshot, which spares the server sending every insert
		delete(all, "stream.new.tables")
		delete(all, "publication.all.inserts")
	}
	return all
}

// withStoredDefaults returns the settings of a built-in class with the defaults that are stored for
// the connector. A user's own class can have settings of the same names.
func withStoredDefaults(class string, own []connect.Setting, settings map[string]string) []connect.Setting {
	if !slices.Contains(databaseClasses, class) && !strings.HasPrefix(class, "org.apache.kafka.connect.transforms.") {
		return own
	}
	return (&connect.JavaClass{Defaults: storedDefaults(settings)}).Adapt(own)
}

func routesOutbox(settings map[string]string) bool {
	for name, value := range settings {
		if strings.HasPrefix(name, "transforms.") && strings.HasSuffix(strings.TrimSpace(value), "EventRouter") {
			return true
		}
	}
	return false
}
