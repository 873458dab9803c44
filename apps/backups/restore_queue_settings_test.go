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

func TestAQueueIsRestoredWithTheSettingsOfItsLevel(t *testing.T) {
	all := protocol.QueueSettings("dlq.jobs")
	saved := []backup.Config{{ResourceType: int8(message.ResourceGroup), Name: "jobs", Values: all}}
	for hasLevel5, lost := range map[bool]int{false: 3, true: 0} {
		r := &restoration{cluster: &restoring.Cluster{HasShareGroups: true, HasLevel5: hasLevel5}}
		r.result.Counts = map[Part]int{}
		kept := r.missingSettings(saved, nil)[0].Configs
		if len(kept) != len(all)-lost || strings.Count(fmt.Sprint(r.result.Warnings), "feature level 5") != lost {
			t.Errorf("%d settings are kept, with the warnings %v", len(kept), r.result.Warnings)
		}
	}
}
