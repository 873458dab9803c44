package setting

import (
	"regexp"
	"strings"
)

// The cluster's limits for topics.
const (
	LimitReplicas   = "topic.limit.min.replication.factor"
	LimitInSync     = "topic.limit.min.insync.replicas"
	LimitPartitions = "topic.limit.max.partitions"
	LimitNames      = "topic.limit.name.pattern"
)

// PartitionsFixed is the topic setting that refuses more partitions.
const PartitionsFixed = "partitions.fixed"

// LiftsGrowthRefusal reports whether changes of a topic's settings are the remedy that a refusal of
// more partitions names. A dry run cannot make them first.
func LiftsGrowthRefusal(changes map[string]*string, refusal error) bool {
	value := changes[PartitionsFixed]
	return refusal != nil && value != nil && !isTrue(strings.TrimSpace(*value)) &&
		strings.Contains(refusal.Error(), PartitionsFixed+"=false")
}

// HasFixedPartitions reports whether a topic's overrides have partitions.fixed=true.
func HasFixedPartitions(own map[string]string) bool {
	return isTrue(Layers{}.value(OfTopic, PartitionsFixed, own))
}

func validateNamePattern(_ string, value []string) string {
	if _, err := regexp.Compile(value[0]); err != nil {
		return "Not a regular expression in the syntax of RE2: " + err.Error()
	}
	return ""
}
