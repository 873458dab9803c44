package plan

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/connect"
)

const creationPrefix = "topic.creation."

// creationGroup describes how a source creates the topics whose names it matches.
type creationGroup struct {
	include, exclude []*regexp.Regexp
	spec             sdk.TopicSpec
}

// creation has the groups of topic.creation.groups, followed by the default group.
type creation []creationGroup

// TopicSpec returns what a source creates a missing topic with. The first matching group decides.
func (c creation) TopicSpec(topic string) sdk.TopicSpec {
	matches := func(pattern *regexp.Regexp) bool { return pattern.MatchString(topic) }
	for _, g := range c {
		if slices.ContainsFunc(g.include, matches) && !slices.ContainsFunc(g.exclude, matches) {
			return g.spec
		}
	}
	return c[len(c)-1].spec
}

func newCreation(config connect.Config, f *findings) (all creation) {
	names := slices.DeleteFunc(config.List(creationPrefix+"groups"), func(name string) bool { return name == "default" })
	names = append(names, "default")
	for _, name := range names {
		all = append(all, newCreationGroup(config, creationPrefix+name+".", &f.problems))
	}
	for _, setting := range slices.Sorted(maps.Keys(config.Below(creationPrefix))) {
		isListed := slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(setting, name+".") })
		if !isListed && setting != "groups" && setting != "enable" {
			f.warnings.add(creationPrefix, connect.Invalid(setting, "topic.creation.groups does not list its group"))
		}
	}
	return all
}

// newCreationGroup reads a group. As in Java, it inherits only the sizes from the default group.
func newCreationGroup(config connect.Config, prefix string, problems *Problems) creationGroup {
	size := func(name string, most int64) connect.Setting {
		return connect.Setting{Name: name, Kind: connect.Integer, Min: -1, Max: most, Default: config.Text(creationPrefix + "default." + name)}
	}
	defined := []connect.Setting{size("partitions", partitionsMax), size("replication.factor", replicasMax),
		{Name: "include", Kind: connect.List}, {Name: "exclude", Kind: connect.List}, {Name: "*"}}
	values := config.Below(prefix)
	own, err := connect.NewConfig(defined, values)
	problems.add(prefix, err)
	for _, s := range defined {
		delete(values, s.Name)
	}
	patterns := func(name string) (all []*regexp.Regexp) {
		for _, expression := range own.List(name) {
			pattern, err := regexp.Compile("^(?:" + expression + ")$")
			if err != nil {
				problems.add(prefix, connect.Invalid(name, "%v", err))
			}
			all = append(all, pattern)
		}
		return all
	}
	return creationGroup{patterns("include"), patterns("exclude"),
		sdk.TopicSpec{Partitions: int32(max(own.Int("partitions"), 0)), Replicas: int16(max(own.Int("replication.factor"), 0)), Settings: values}}
}
