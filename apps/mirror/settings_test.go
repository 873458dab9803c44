package mirror

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/actors/message/setting"
)

func TestWhichSettingsACopyGets(t *testing.T) {
	var source []kmsg.DescribeConfigsResponseResourceConfig
	add := func(from kmsg.ConfigSource, settings ...string) {
		for _, s := range settings {
			name, value, _ := strings.Cut(s, "=")
			source = append(source, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value, Source: from})
		}
	}
	for _, name := range inherited {
		add(kmsg.ConfigSourceDefaultConfig, name+"="+defaultOf(name, setting.Layers{}))
	}
	add(kmsg.ConfigSourceStaticBrokerConfig, "retention.ms=-1", "segment.ms=5", "confluent.other=1")
	add(kmsg.ConfigSourceDynamicTopicConfig, "min.insync.replicas=2", "cleanup.policy=delete", "confluent.tier.enable=true",
		"leader.replication.throttled.replicas=0:1", "remote.storage.enable=true", "flush.ms=soon")
	source = append(source, kmsg.DescribeConfigsResponseResourceConfig{Name: "secret", Source: kmsg.ConfigSourceDynamicTopicConfig})

	got := translateSettings(source, setting.Layers{})
	var kept, left []string
	for _, e := range got.kept {
		kept = append(kept, e.Name+"="+*e.Value)
	}
	for _, clause := range got.leftBehind {
		name, _, _ := strings.Cut(clause, ":")
		left = append(left, name)
	}
	if !slices.Equal(kept, []string{"cleanup.policy=delete", "min.insync.replicas=2", "retention.ms=-1"}) ||
		!slices.Equal(left, []string{"confluent.tier.enable", "leader.replication.throttled.replicas", "remote.storage.enable", "flush.ms"}) {
		t.Errorf("the copy gets %q, and not %q", kept, got.leftBehind)
	}
}

func TestACopyGetsASettingFromItsLevel(t *testing.T) {
	needs := message.SettingLevel("deletion.protection")
	for level, kept := range map[message.Level]int{needs - 1: 0, needs: 1} {
		s := topicSettings{kept: []message.ConfigEntry{{Name: "deletion.protection", Value: new("true")}}}
		s.limitToLevel(level)
		if len(s.kept) != kept || len(s.leftBehind) != 1-kept {
			t.Errorf("level %d: %+v", level, s)
		}
	}
}
