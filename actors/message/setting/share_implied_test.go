package setting

import (
	"strings"
	"testing"
)

func TestAPlainGroupKeepsItsJobsUnlessItIsSetOtherwise(t *testing.T) {
	plain := ShareFrom("g", nil, Layers{})
	if plain.DeadLetterTopic != "dlq.g" || !plain.CopiesRecords || !plain.Index.ReadCommitted || plain.IsQueue() {
		t.Errorf("a plain group has %+v", plain)
	}
	kafkas := map[string]string{DeadLetterTopic: "", DeadLetterCopy: "false", RetentionHold: "false",
		isolationLevel: "read_uncommitted"}
	off := Layers{Static: NewValues(map[string]string{Safeguards: "false"})}
	for _, s := range []Share{ShareFrom("g", kafkas, Layers{}), ShareFrom("g", nil, off)} {
		if s.DeadLetterTopic != "" || s.CopiesRecords || s.Index.ReadCommitted || s.Implied != (Implied{}) {
			t.Errorf("the settings are %+v", s)
		}
	}
}

func TestEachGroupHasAValidDeadLetterTopic(t *testing.T) {
	long, seen := strings.Repeat("g", 300), map[string]bool{}
	for _, group := range []string{"a-b", "a b", "a/b", "ä", long, long + "h"} {
		name := impliedLetterTopic("", group)
		isValid := len(name) <= 249 && strings.Trim(name, "0123456789abcdefglq.-") == ""
		if !isValid || !strings.HasPrefix(name, "dlq.") || seen[name] {
			t.Errorf("the group %q has the topic %q", group, name)
		}
		seen[name] = true
	}
}
