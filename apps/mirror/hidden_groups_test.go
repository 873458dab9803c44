package mirror

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe-broker/troupe/transport/kafka/mirroring"
)

// Each letter is a cut: the group is present, or it is absent and the source then calls it visible
// or hidden, or fails. A y is a cut from which deletions follow.
func TestOnlyTheSourceConfirmsThatAGroupIsDeleted(t *testing.T) {
	answers := map[rune]error{'h': kerr.GroupAuthorizationFailed, 'f': kerr.UnknownServerError}
	for cuts, want := range map[string]string{
		"pvv": "yyy", "phhp": "ynny", "phvv": "ynny", "pfv": "ynn", "vvv": "nny", "hhh": "nnn", "pvph": "yyyn",
	} {
		sights, got := groupSights{}, ""
		for i, letter := range cuts {
			cut := &mirroring.Cut{Time: time.Unix(int64(60*i), 0)}
			if letter == 'p' {
				cut.GroupSettings = []mirroring.GroupSettings{{Group: "g"}}
			}
			for _, group := range sights.noteCut(cut, func(string) bool { return true }) {
				sights.noteAnswer(group, cut.Time, answers[letter])
			}
			got += map[bool]string{true: "y", false: "n"}[sights.confirms("g", cut.Time)]
		}
		if got != want {
			t.Errorf("%s: %s, want %s", cuts, got, want)
		}
	}
}
