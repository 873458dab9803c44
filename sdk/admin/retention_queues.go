package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// findQueues notes the share groups that do not simply lose their records. A group whose settings
// cannot be read counts as losing them.
func (p *RetentionPreview) findQueues(ctx context.Context, s *Survey) {
	var names []string
	for _, g := range s.Groups {
		isAffected := func(loss RetentionLoss) bool { return loss.Unread[g.Name] > 0 }
		if g.Type == "share" && slices.ContainsFunc(p.Topics, isAffected) {
			names = append(names, g.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	cluster, _ := describeClusterRequest().RequestWith(ctx, s.Source())
	if levelsIn(cluster) == nil { // Kafka's retention waits for no queue
		return
	}
	settings, _ := describeSettings(ctx, s.Source(), kmsg.ConfigResourceTypeGroupConfig, names,
		deadLetterTopicSetting, retentionLettersSetting, protocol.QueueHoldsRetention)
	for i := range p.Topics {
		p.Topics[i].addQueues(settings)
	}
}

func (r *RetentionLoss) addQueues(settings map[string]settingMap) {
	for _, name := range slices.Sorted(maps.Keys(r.Unread)) {
		switch own := settings[name]; {
		case strings.EqualFold(own[protocol.QueueHoldsRetention], "true") && r.added.bytes < 0:
			r.HeldBy = append(r.HeldBy, name)
		case hasRetentionLetters(own):
			r.DeadLettered = append(r.DeadLettered, name)
		}
	}
}

const retentionLettersSetting = "share.retention.letters.enable"

// hasRetentionLetters reports whether retention turns a group's unfinished jobs into dead letters.
func hasRetentionLetters(group settingMap) bool {
	return group[deadLetterTopicSetting] != "" && !strings.EqualFold(group[retentionLettersSetting], "false")
}

// groupSentences returns what becomes of the unread records.
func (r RetentionLoss) groupSentences() (all []string) {
	add := func(sentence string, names []string) {
		var groups []string
		for _, name := range names {
			groups = append(groups, fmt.Sprintf("%s (%s)", text.Clip(name, 60), text.Count(r.Unread[name])))
		}
		if len(groups) > 0 {
			all = append(all, sentence+": "+text.List(groups)+".")
		}
	}
	losing := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Unread)), func(name string) bool {
		return slices.Contains(r.HeldBy, name) || slices.Contains(r.DeadLettered, name)
	})
	add("These groups lose records that they have not read", losing)
	add("Unfinished jobs of these queues become dead letters", r.DeadLettered)
	add("The deletion waits for the unfinished jobs of these queues", r.HeldBy)
	return all
}
