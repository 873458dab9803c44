package text

import (
	"encoding/json"
	"errors"
	"testing"
)

func TestJSONFault(t *testing.T) {
	cases := map[string]int{`{a: 1}`: 1, `{“a”: 1}`: 1, "[1,\u00a02]": 3, `["é" 1]`: 6, `{} x`: 3, ``: 0}
	for content, want := range cases {
		syntax, _ := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(content), new(json.RawMessage)))
		if got := JSONFault(content, syntax); got != want {
			t.Errorf("%q: got %d, want %d", content, got, want)
		}
	}
}
