package plan

import "strings"

// keepEmptyArrays has an outbox router write the empty arrays of its payloads, unless its settings
// decide that. It is only for JSON: a registry could refuse the guessed type of their items.
func keepEmptyArrays(settings map[string]string, value converter) {
	const setting = "table.json.payload.empty.array.behavior"
	isRouter := strings.EqualFold(shortName(strings.TrimSpace(settings["type"])), "EventRouter")
	if isRouter && shortName(value.class) == "JsonConverter" && strings.TrimSpace(settings[setting]) == "" {
		settings[setting] = "optional_string"
	}
}
