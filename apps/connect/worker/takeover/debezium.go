package takeover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/apps/connect/worker/rest/client"
)

const unwrapClass = "io.debezium.transforms.ExtractNewRecordState"

// debeziumVersion returns that of the Java cluster's transform, or else of one of its connectors,
// as 100 * major + minor. It is 0 if no plug-in shows one.
func debeziumVersion(plugins []client.Plugin) (found int) {
	for _, prefix := range []string{unwrapClass, "io.debezium."} {
		for _, p := range plugins {
			var major, minor int
			if _, err := fmt.Sscanf(p.Version, "%d.%d", &major, &minor); err == nil && strings.HasPrefix(p.Class, prefix) {
				found = max(found, 100*major+minor)
			}
		}
		if found > 0 {
			break
		}
	}
	return found
}

// pinDefaults adds the settings whose defaults depend on Debezium's version, and describes them.
// Version 3.2 has changed what ExtractNewRecordState does with a delete. Earlier versions drop it,
// which only the user can ask for.
func pinDefaults(settings map[string]string, version int) (added []string) {
	const newMode, oldMode = "delete.tombstone.handling.mode", "delete.handling.mode"
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		prefix, isClass := strings.CutSuffix(name, "type")
		if !isClass || strings.TrimSpace(settings[name]) != unwrapClass || settings[prefix+newMode] != "" || version == 0 {
			continue
		}
		release := fmt.Sprintf("Debezium %d.%d", version/100, version%100)
		switch {
		case version >= 302:
			settings[prefix+newMode] = "tombstone"
			added = append(added, prefix+newMode+"=tombstone is added, which is the default of "+release)
		case settings[prefix+oldMode] == "":
			added = append(added, "deletes become null values, which "+release+" drops: to go on without deletes, set "+
				prefix+oldMode+"=drop")
		}
	}
	return added
}

// The settings that only Debezium 1 reads, and those that only later releases read. Troupe obeys
// both. Each name also stands for those below it.
const (
	onlyInDebezium1 = `database.whitelist database.blacklist schema.whitelist schema.blacklist table.whitelist
		table.blacklist column.whitelist column.blacklist heartbeat.topics.prefix transaction.topic
		toasted.value.placeholder database.history`
	onlySinceDebezium2 = `topic.prefix topic.delimiter topic.transaction topic.heartbeat schema.history.internal`
)

// dropIgnored removes the settings that the installed release of a Debezium source does not read,
// and describes them. Obeying one would change what is captured, or where it goes.
func dropIgnored(settings map[string]string, plugins []client.Plugin) (differences []string) {
	class := settings["connector.class"]
	if !strings.HasPrefix(class, "io.debezium.") || strings.HasSuffix(class, "SinkConnector") {
		return nil
	}
	isOther := func(p client.Plugin) bool { return p.Class != class }
	version, ignored := debeziumVersion(slices.DeleteFunc(slices.Clone(plugins), isOther)), onlyInDebezium1
	if version/100 == 1 {
		ignored = onlySinceDebezium2
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		covers := func(prefix string) bool { return strings.HasPrefix(name+".", prefix+".") }
		switch {
		case !slices.ContainsFunc(strings.Fields(ignored), covers):
		case version == 0:
			differences = append(differences,
				name+" is kept, although Debezium 2 and newer ignore it: Java shows no version")
		default:
			delete(settings, name)
			differences = append(differences, fmt.Sprintf("%s is left out, since Debezium %d.%d ignores it",
				name, version/100, version%100))
		}
	}
	return differences
}

// checkStop blocks a connector that would lose changes by being stopped. java are its settings on
// the Java cluster.
func (c *Connector) checkStop(java map[string]string) {
	for _, name := range []string{"slot.drop.on.stop", "slot.drop_on_stop"} {
		if strings.EqualFold(strings.TrimSpace(java[name]), "true") {
			c.block(name, "Debezium would drop its slot with the waiting changes: set this to false on the Java cluster first, while nothing writes")
		}
	}
}
