package mirror

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
	"github.com/troupe-broker/troupe/internal/client/fault"
)

// inherited settings decide which records a topic takes and keeps. If the source's brokers have
// another default than this cluster, the copy gets it as its own.
var inherited = []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms",
	"max.compaction.lag.ms", "max.message.bytes", "compression.type", "message.timestamp.type", "message.timestamp.before.max.ms",
	"message.timestamp.after.max.ms"}

// ofNodes are settings that refer to the nodes or racks of the source.
var ofNodes = []string{"leader.replication.throttled.replicas", "follower.replication.throttled.replicas", setting.MinInsyncRacks}

// topicSettings are those of a source's topic.
type topicSettings struct {
	// kept are sorted by name.
	kept []message.ConfigEntry
	// leftBehind has a clause for each of the topic's own settings that the copy does not get.
	leftBehind []string
	// isUnknown is set if the source lacks the API for them.
	isUnknown bool
	err       error
}

// unknownSettings keep all records, since the source's topic may be compacted or kept for years.
func unknownSettings() topicSettings {
	return topicSettings{isUnknown: true, kept: []message.ConfigEntry{{Name: "retention.ms", Value: new("-1")}}}
}

func defaultOf(name string, layers setting.Layers) string {
	s, _ := setting.Lookup(setting.OfTopic, name)
	return *cmp.Or(layers.Resolve(s, nil).Value, new(""))
}

// translateSettings returns the settings of a copy. layers are those of this cluster.
func translateSettings(source []kmsg.DescribeConfigsResponseResourceConfig, layers setting.Layers) (t topicSettings) {
	for _, c := range source {
		isOwn := c.Source == kmsg.ConfigSourceDynamicTopicConfig
		if c.Value == nil || !isOwn && (!slices.Contains(inherited, c.Name) || *c.Value == defaultOf(c.Name, layers)) {
			continue
		}
		if c.Name == setting.PromotedTo { // it closes only the source
			continue
		}
		if why := whyLeftBehind(c.Name, *c.Value, layers); why != "" {
			t.leftBehind = append(t.leftBehind, fmt.Sprintf("%s: %s", c.Name, why))
			continue
		}
		t.kept = append(t.kept, message.ConfigEntry{Name: c.Name, Value: c.Value})
	}
	slices.SortFunc(t.kept, func(a, b message.ConfigEntry) int { return strings.Compare(a.Name, b.Name) })
	return t
}

// limitToLevel leaves behind the settings that this cluster cannot store yet. The copy gets them
// once the level has risen.
func (t *topicSettings) limitToLevel(level message.Level) {
	t.kept = slices.DeleteFunc(t.kept, func(e message.ConfigEntry) bool {
		needs := message.SettingLevel(e.Name)
		if needs > level {
			t.leftBehind = append(t.leftBehind, fmt.Sprintf("%s: it needs feature level %d here", e.Name, needs))
		}
		return needs > level
	})
}

func whyLeftBehind(name, value string, layers setting.Layers) string {
	s, known := setting.Lookup(setting.OfTopic, name)
	switch {
	case !known:
		return "Troupe does not have it"
	case slices.Contains(ofNodes, name):
		return "it refers to the source's nodes"
	case (strings.HasPrefix(name, "remote.") || strings.HasPrefix(name, "local.retention.")) && layers.Text(setting.RemoteURL) == "":
		return "this cluster has no " + setting.RemoteURL + ", so its disks get all records"
	case s.Check(value) != nil:
		return "Troupe does not allow the value " + setting.Shown(name, value)
	}
	return ""
}

func equalSettings(a, b []message.ConfigEntry) bool {
	return slices.EqualFunc(a, b, func(a, b message.ConfigEntry) bool { return a.Name == b.Name && *a.Value == *b.Value })
}

// settingsPerRequest limits the topics of one DescribeConfigs.
const settingsPerRequest = 500

// settings returns those of topics, by name.
func (c *cluster) settings(ctx context.Context, names []string, layers setting.Layers,
	level message.Level) (map[string]topicSettings, error) {
	all := make(map[string]topicSettings, len(names))
	for some := range slices.Chunk(names, settingsPerRequest) {
		q := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range some {
			q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
		}
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		r, err := q.RequestWith(ctx, c.kafka)
		cancel()
		if isUnsupported(err) {
			for _, name := range some {
				all[name] = unknownSettings()
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, one := range r.Resources {
			t := translateSettings(one.Configs, layers)
			t.limitToLevel(level)
			t.err = fault.OfResponse(one.ErrorCode, nil)
			if isUnsupported(t.err) {
				t = unknownSettings()
				t.leftBehind = []string{"retention.ms: the source describes no settings, so the copy has -1"}
			}
			all[one.ResourceName] = t
		}
	}
	for _, name := range names {
		if _, has := all[name]; !has {
			return nil, fmt.Errorf("the source does not describe the settings of %s", name)
		}
	}
	return all, nil
}
