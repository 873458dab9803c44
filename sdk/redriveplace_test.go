package sdk

import (
	"encoding/json"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestAPassOfAnEarlierReleaseKeepsItsMeaning(t *testing.T) {
	var place redrivePlace
	if err := json.Unmarshal([]byte(`[{"reason":"ZXhwaXJlZA==","end":9}]`), &place.passes); err != nil {
		t.Fatal(err)
	}
	if !place.covers(Letter{Reason: protocol.DeadExpired}) {
		t.Error("it lacks a letter with its reason")
	}
	if place.covers(Letter{Reason: protocol.DeadRejected, HandlerError: "card expired"}) {
		t.Error("it covers a letter by the handler's error")
	}
	if at := place.resumption(newLetterFilter(RedriveOptions{Reason: "expired"})); at != 0 {
		t.Errorf("the same text resumes at %d", at)
	}
}
