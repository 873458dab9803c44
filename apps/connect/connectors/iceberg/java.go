package iceberg

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk/connect"
)

const (
	apacheClass  = "org.apache.iceberg.connect.IcebergSinkConnector"
	tabularClass = "io.tabular.iceberg.connect.IcebergSinkConnector"
)

// behavior lists what a Java class changes, besides its defaults. The zero value is our own.
type behavior struct {
	// needsTables refuses settings that name no tables, instead of naming them after the topics.
	needsTables bool
	// keepsPhysicalTypes gives Debezium's logical types the columns of their numbers and texts, and
	// treats every table as one whose types the user has chosen.
	keepsPhysicalTypes bool
	// stopsAtLosses keeps errors.tolerance=all from skipping a record that Java writes in part.
	// A table that lacks one column would otherwise get no records at all.
	stopsAtLosses bool
	// expectsPredecessor checks Java's control topic even if no known table has a commit of Java's.
	expectsPredecessor bool
}

func behaviorOf(c connect.Config) behavior {
	if c.JavaClass() == "" {
		return behavior{}
	}
	return behavior{needsTables: true, keepsPhysicalTypes: true, stopsAtLosses: true, expectsPredecessor: true}
}

func javaClasses() []connect.JavaClass {
	class := connect.JavaClass{
		Name: apacheClass,
		Defaults: map[string]string{createSetting: "false", evolveSetting: "false", optionalSetting: "false",
			upsertSetting: "false", eventsSetting: "false", metadataSetting: "",
			intervalSetting: "300000", maintainSetting: "false", ignoreCaseSetting: "false",
			stringsSetting: "physical"},
		Settings: slices.Concat(
			// These configure the control topic and its coordinator, which only Java's sink writes.
			connect.Ignored("iceberg.control.topic", "iceberg.control.group-id", "iceberg.control.group-id-prefix",
				"iceberg.control.commit.timeout-ms", "iceberg.control.commit.threads", "iceberg.connect.group-id",
				"iceberg.control.commit.max-consecutive-failures", "iceberg.coordinator.transactional.prefix",
				"iceberg.coordinator.transactional.suffix", "iceberg.coordinator-executor-keep-alive-timeout-ms",
				"iceberg.kafka.*"),
			// Java ignores these or has renamed them. Their authors expect one row for each key.
			connect.Refused(upsertAdvice, "iceberg.tables.upsert-mode", "iceberg.tables.upsert-enabled",
				"iceberg.tables.upsert", "iceberg.tables.upsertModeEnabled", "iceberg.tables.cdcField",
				"iceberg.upsert", "iceberg.tables.write.upsert.enabled")),
		IsComplete:  true,
		Differences: differences,
	}
	older := class
	older.Name = tabularClass
	return []connect.JavaClass{class, older}
}

func differences(c connect.Config) []string {
	all := []string{
		"if Java's sink is stopped during a commit, this one refuses to continue until Java has completed it",
		"a table that is dropped or rolled back gets its records again",
		"a number that an integer column cannot hold, or a text that is no boolean, is a bad record",
		"the task stops before it rounds a value, or drops a field or a record, unless accept.loss allows that",
	}
	if !c.Has(nullDefaultSetting) {
		all = append(all, "null stays null in a field that has a default")
	}
	if c.Bool(upsertSetting) || strings.TrimSpace(c.Text(operationSetting)) != "" {
		all = append(all, "rows are replaced by position deletes, and a tombstone deletes the row of its key")
	}
	return all
}

// controlTopic returns that of Java's sink, and the group that its events name.
func controlTopic(t *connect.Task) (topic, group string) {
	given := t.Config.Below("")
	group = cmp.Or(given["iceberg.connect.group-id"], "connect-"+t.Name)
	if t.Config.JavaClass() == tabularClass {
		group = cmp.Or(given["iceberg.control.group-id"], "cg-control-"+t.Name)
	}
	return cmp.Or(given["iceberg.control.topic"], "control-iceberg"), group
}
