package plan

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

// Patterns for names, separated by blanks.
const (
	comments = "_* #* *comment *comments description"
	// workerOnly are properties of Java's worker, which it does not read from a connector.
	workerOnly = "task.class internal.*.converter* offset.flush.* offset.storage.* config.storage.* status.storage.* plugin.path " +
		"rest.port bootstrap.servers group.id config.providers.* schemas.enable schema.registry.url"
	licenses = "confluent.license* confluent.topic confluent.topic.*"
	// sinkOnly and sourceOnly are read by Java's framework for one direction.
	sinkOnly   = "topics topics.regex errors.deadletterqueue.* consumer.override.*"
	sourceOnly = "topic.creation.* exactly.once.support transaction.boundary*"
	// protective are names whose author expects data to be hidden, filtered or secured.
	protective = "*mask* *hash* *truncate* *redact* *encrypt* *exclude* *blacklist* *include.list *whitelist* *ssl* *tls* *.sse* *kms*"
)

// Matches reports whether a name fits one of some patterns, which are separated by blanks.
func Matches(name, patterns string) bool {
	return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool {
		ok, _ := path.Match(pattern, name)
		return ok
	})
}

// verdict is about a setting without a definition. The zero value leaves it to be refused as
// unknown.
type verdict struct{ warning, refusal string }

// judgeOfConnector decides on a setting that neither a connector nor the framework defines.
func judgeOfConnector(name, value string, isSink bool) verdict {
	_, clientSetting, _ := strings.Cut(name, ".override.")
	switch {
	case Matches(name, workerOnly):
		return verdict{warning: "Kafka Connect does not read it from a connector's configuration"}
	case Matches(name, licenses):
		return verdict{warning: "no license is needed"}
	case Matches(name, "*.plugin.version"):
		return verdict{warning: "the connectors are part of the program"}
	case !isSink && Matches(name, sinkOnly):
		return verdict{warning: "it only applies to sinks"}
	case isSink && Matches(name, sourceOnly):
		return verdict{warning: "it only applies to sources"}
	case name == "offsets.storage.topic":
		return verdict{warning: "offsets are kept in the workers' topic"}
	case Matches(name, "producer.override.* consumer.override.* admin.override.*"):
		return judgeOverride(clientSetting, value)
	}
	return verdict{}
}

// judgeUnknown decides on a name that no rule covers. isComplete is set if Java would ignore it.
// A misspelled protection is refused all the same, since the data would go out unprotected.
func judgeUnknown(defined []connect.Setting, name, value string, isComplete bool) verdict {
	if Matches(strings.ToLower(name), comments) || strings.HasPrefix(name, "//") {
		return verdict{warning: "it is a comment"}
	}
	similar := connect.SimilarSetting(defined, name)
	protects := Matches(strings.ToLower(name), protective) || Matches(similar, protective+" transforms")
	isOff := slices.Contains([]string{"", "false", "none"}, strings.ToLower(strings.TrimSpace(value)))
	switch {
	case !isComplete, protects && !isOff:
		return verdict{}
	case similar != "":
		return verdict{warning: "Java's class has no such setting either: is " + similar + " meant?"}
	}
	return verdict{warning: "Java's class has no such setting either"}
}

// findings are the faults of a connector's settings, and the warnings about harmless ones.
type findings struct{ problems, warnings Problems }

// sift returns values without the undefined ones that judge has a verdict on.
func (f *findings) sift(prefix string, defined []connect.Setting, values map[string]string, judge func(name string) verdict) map[string]string {
	kept := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		var v verdict
		if connect.FindSetting(defined, name) == nil {
			v = judge(name)
		}
		switch {
		case v.refusal != "":
			f.problems.add(prefix, connect.Invalid(name, "%s", v.refusal))
		case v.warning != "":
			f.warnings.add(prefix, connect.Invalid(name, "%s", v.warning))
		default:
			kept[name] = values[name]
		}
	}
	return kept
}
