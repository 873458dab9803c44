package schemas

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

func TestTheLayoutKeepsTheMeaningAndIsBounded(t *testing.T) {
	deep := strings.Repeat("[", 190) + strings.Repeat("1,", 400_000) + "1" + strings.Repeat("]", 190)
	for _, source := range []string{`"string"`, `{}`, `{"a":[],"b":{"c":"\"}, [\\","d":[{"e":-9007199254740993e+1},null]}}`, deep} {
		text := readable(version{Text: source})
		var again bytes.Buffer
		if err := json.Compact(&again, []byte(text)); err != nil || again.String() != source || len(text) > readableBytesMax {
			t.Errorf("%.100s becomes %d bytes (%v):\n%.300s", source, len(text), err, text)
		}
	}
}
