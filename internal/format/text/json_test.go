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

func TestJSONHasReplacement(t *testing.T) {
	marshaled, _ := json.Marshal("a\xffb")
	cases := map[string]bool{string(marshaled): true, `"\ufffd"`: true, "\"\ufffd\"": true, `"é\u003c"`: false}
	for encoded, want := range cases {
		if got := JSONHasReplacement([]byte(encoded)); got != want {
			t.Errorf("%q: got %t", encoded, got)
		}
	}
}
