package mirror

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// definition is what does not change while the parts of a mirror run.
type definition struct {
	protocol.MirrorDefinition
	name          string
	id            message.TopicID
	sourceCluster string
	hasCuts       bool
	// stored is the JSON in the metadata.
	stored string
}

func definitionOf(m *image.Mirror) *definition {
	d := &definition{name: m.Name, id: m.ID, sourceCluster: m.SourceCluster, hasCuts: m.HasCuts, stored: m.Definition}
	if json.Unmarshal([]byte(m.Definition), &d.MirrorDefinition) != nil {
		d.MirrorDefinition = protocol.MirrorDefinition{} // it has no source, which the status reports
	}
	return d
}

func (d *definition) describes(m *image.Mirror) bool {
	return m != nil && m.ID == d.id && m.Definition == d.stored
}

// brokersOwn are topics that a cluster keeps about itself. Only a name without * selects one.
var brokersOwn = []string{"__*", "_confluent-metrics", "_confluent-telemetry-metrics", "_confluent-monitoring", "_confluent_balancer_*",
	"_confluent-controlcenter*", "_confluent-link-metadata", "_confluent-tier-state", "_redpanda.*",
	"strimzi.cruisecontrol.*", "_confluent-durability-audit", "_confluent-quotas", "_confluent-metadata-auth"}

// selectsTopic includes the schemas with any selection, since records refer to them.
func (d *definition) selectsTopic(name string) bool {
	switch {
	case matchesAny(d.ExcludeTopics, name):
		return false
	case slices.Contains(d.Topics, name), name == message.SchemasTopic:
		return true
	}
	return !matchesAny(brokersOwn, name) && (len(d.Topics) == 0 || matchesAny(d.Topics, name))
}

func (d *definition) selectsGroup(name string) bool {
	return !matchesAny(d.ExcludeGroups, name) && (len(d.Groups) == 0 || matchesAny(d.Groups, name))
}

// patternsMax limits the patterns of one kind, since each is tried on every name.
const patternsMax = 10_000

// checkPatterns refuses regular expressions, which would match nothing.
func checkPatterns(lists ...[]string) error {
	for _, all := range lists {
		if len(all) > patternsMax {
			return fmt.Errorf("there are more than %d names: use * for any characters", patternsMax)
		}
		for _, pattern := range all {
			if pattern == "" || pattern == ".*" || strings.ContainsAny(pattern, `^$|()[]\?+`) {
				return fmt.Errorf("%q is no name or pattern: * stands for any characters, and regular expressions are not supported", pattern)
			}
		}
	}
	return nil
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, name) })
}

// matches reports whether a name fits a pattern, in which * stands for any characters.
func matches(pattern, name string) bool {
	first, pattern, isWild := strings.Cut(pattern, "*")
	name, begins := strings.CutPrefix(name, first)
	if !begins || !isWild {
		return begins && name == ""
	}
	for {
		part, rest, more := strings.Cut(pattern, "*")
		if !more {
			return strings.HasSuffix(name, part)
		}
		_, after, found := strings.Cut(name, part)
		if !found {
			return false
		}
		pattern, name = rest, after
	}
}

// unmatched returns the patterns that no name fits.
func unmatched(patterns, names []string) []string {
	return slices.DeleteFunc(slices.Clone(patterns), func(pattern string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return matches(pattern, name) })
	})
}
