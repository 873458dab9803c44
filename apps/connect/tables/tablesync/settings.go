package tablesync

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// SettingName turns the sync on.
const SettingName = "table.sync"

// Setting returns the setting for a connector that can sync tables.
func Setting() connect.Setting {
	return connect.Setting{Name: SettingName, Kind: connect.Boolean, Default: "false",
		Doc: "Keeps tables equal through migrations. Both the source and the sink need it."}
}

// FormatSetting chooses the records of a source.
const FormatSetting = "table.sync.format"

// The values of FormatSetting. Texts are blocks in which a PostgreSQL source leaves common types as
// its own texts, so they need a PostgreSQL target.
const Events, Blocks, Texts = "events", "blocks", "postgres-blocks"

// IsOn reports whether a connector syncs tables.
func IsOn(c connect.Config) bool { return c.Bool(SettingName) }

// Values that the sync needs, since any other would lose rows or change values.
var (
	fixedForBoth = map[string]string{
		"key.converter": "JsonConverter", "key.converter.schemas.enable": "true",
		"value.converter": "JsonConverter", "value.converter.schemas.enable": "true",
		"key.converter.replace.null.with.default": "false", "value.converter.replace.null.with.default": "false",
		"errors.tolerance": "none",
	}
	fixedForSources = map[string]string{
		"exact.value.headers": "true", "optional.columns": "true", "skipped.operations": "none",
		"decimal.handling.mode": "precise", "binary.handling.mode": "bytes", "interval.handling.mode": "string",
		"hstore.handling.mode": "json", "other.types.mode": "text", "bigint.unsigned.handling.mode": "precise",
		"time.precision.mode": "adaptive_time_microseconds", "enable.time.adjuster": "false",
		"field.name.adjustment.mode": "none", "extended.headers.enabled": "true",
		"skip.messages.without.change": "false",
	}
	fixedForSinks = map[string]string{"key.order": "false"}
)

// usual has the defaults that the sync changes.
var usual = map[string]string{
	"topic.creation.default.partitions":        "1",
	"topic.creation.default.cleanup.policy":    "delete",
	"topic.creation.default.max.message.bytes": "67108864",
}

// Imply adds the values that table.sync implies, and refuses those that contradict it.
func Imply(defined []connect.Setting, values map[string]string, isSink bool) error {
	given, _ := connect.NewConfig(defined, values) // the caller reports wrong values
	if s := connect.FindSetting(defined, SettingName); s == nil || s.Kind != connect.Boolean || !IsOn(given) {
		return nil
	}
	fixed := maps.Clone(fixedForSources)
	if isSink {
		fixed = maps.Clone(fixedForSinks)
	}
	maps.Copy(fixed, fixedForBoth)
	errs := []error{Forbid(given, "transforms")}
	for _, name := range slices.Sorted(maps.Keys(fixed)) {
		value := strings.TrimPrefix(strings.TrimSpace(given.Text(name)), "org.apache.kafka.connect.json.")
		switch {
		case connect.FindSetting(defined, name) == nil:
		case given.Has(name) && !strings.EqualFold(value, fixed[name]):
			errs = append(errs, connect.Invalid(name, "%s needs %s: leave this setting out", SettingName, fixed[name]))
		default:
			values[name] = fixed[name]
		}
	}
	for name, value := range usual {
		if !isSink && !given.Has(name) {
			values[name] = value
		}
	}
	return errors.Join(errs...)
}

// Forbid refuses the settings that a connector cannot obey while it syncs tables. NAME=VALUE allows
// that one value.
func Forbid(c connect.Config, settings ...string) error {
	var errs []error
	for _, setting := range settings {
		name, allowed, _ := strings.Cut(setting, "=")
		if value := strings.TrimSpace(c.Text(name)); IsOn(c) && c.Has(name) && value != "" && value != allowed {
			errs = append(errs, connect.Invalid(name, "it cannot be combined with %s: leave it out", SettingName))
		}
	}
	return errors.Join(errs...)
}
