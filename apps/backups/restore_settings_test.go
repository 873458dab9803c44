package backups

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/message"
	"github.com/troupe-broker/troupe/internal/protocol"
	"github.com/troupe-broker/troupe/persistence/backup"
	"github.com/troupe-broker/troupe/transport/kafka/restoring"
)

func TestEachSettingIsRestoredOrNamed(t *testing.T) {
	for _, c := range []struct {
		topic, group string
		needs        message.Level
	}{
		{"retention.ms", "consumer.session.timeout.ms", protocol.FloorLevel},
		{"min.insync.racks", "share.priority.enable", protocol.FloorLevel},
		{"deletion.protection", "share.paused", protocol.FloorLevel},
		{"later.topic.setting", "later.group.setting", message.NewestLevel + 1},
	} {
		for level := message.Level(protocol.FloorLevel); level <= message.NewestLevel+1; level++ {
			r := &restoration{cluster: &restoring.Cluster{Level: level}, result: Restored{Counts: map[Part]int{}}}
			topic := r.topicSettings("t", &backup.Topic{Name: "t", Configs: map[string]string{c.topic: "1"}})
			group := r.missingSettings([]backup.Config{
				{ResourceType: int8(message.ResourceGroup), Name: "g", Values: map[string]string{c.group: "1"}}}, nil)
			for name, isKept := range map[string]bool{c.topic: len(topic) == 1, c.group: len(group) == 1} {
				if isKept != (level >= c.needs) || strings.Contains(fmt.Sprint(r.result.Warnings), name) == isKept {
					t.Errorf("level %d keeps %s: %v, with the warnings %q", level, name, isKept, r.result.Warnings)
				}
			}
		}
	}
}
