package compare

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestOnlyLostFieldsAndOtherTypesAreChanges(t *testing.T) {
	typesOf := func(text string) Types {
		var value any
		if err := json.Unmarshal([]byte(text), &value); err != nil {
			t.Fatal(err)
		}
		types := Types{}
		types.Add("", value)
		return types
	}
	older := typesOf(`[{"lag": 0, "member": null}, {"lag": 3, "member": "a"}]`)
	for newer, want := range map[string]string{
		`[{"lag": 7, "member": "b", "added": true}]`: "",
		`[{"lag": 7, "member": "b"}, {"lag": null}]`: "[].lag: [number] became [null number]",
		`[{"lag": "7", "member": null}]`:             "[].lag: [number] became [text]",
		`[{"lag": 7}]`:                               "[].member: [null text] became []",
	} {
		if got := strings.Join(older.Changes(typesOf(newer)), "; "); got != want {
			t.Errorf("%s gives %q, want %q", newer, got, want)
		}
	}
}
