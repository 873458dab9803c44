package topics

import (
	"strings"
	"testing"
)

func TestAQuestionNamesTheRecordsThatASettingLoses(t *testing.T) {
	for _, c := range []struct{ name, before, after, want string }{
		{"cleanup.policy", "delete", "compact", "Existing records without a key will be deleted"},
		{"cleanup.policy", "compact", "delete", "also the last of a key"},
		{"retention.ms", "-1", "3600000", "older than 1 h"},
		{"delete.retention.ms", "86400000", "0", "can miss tombstones"},
		{"unclean.leader.election.enable", "false", "true", "may lack acknowledged records"},
	} {
		if lead, destroys := consequence(setting{name: c.name, value: c.before}, c.after); !destroys || !strings.Contains(lead, c.want) {
			t.Errorf("%s=%s asks %q (destroys: %t), want %q", c.name, c.after, lead, destroys, c.want)
		}
	}
}

func TestRetentionLosesNothingOfATopicThatIsOnlyCompacted(t *testing.T) {
	s := setting{name: "retention.ms", value: "-1", retention: []setting{{name: "cleanup.policy", value: "compact"}}}
	if lead, destroys := consequence(s, "1000"); destroys || !strings.Contains(lead, "no effect") {
		t.Errorf("it asks %q (destroys: %t)", lead, destroys)
	}
}
