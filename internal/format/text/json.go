package text

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"
)

// JSONFault returns the index of the character at which json.Unmarshal has refused a text. The
// error's own offset is behind that character, which can have several bytes.
func JSONFault(content string, err *json.SyntaxError) int {
	read := content[:min(max(int(err.Offset), 0), len(content))]
	_, size := utf8.DecodeLastRuneInString(read)
	return len(read) - size
}

// JSONHasReplacement reports whether JSON has the character that json.Marshal writes for a byte
// that is not UTF-8. It is escaped or not, depending on the version of the encoder.
func JSONHasReplacement(encoded []byte) bool {
	return bytes.Contains(encoded, []byte("\ufffd")) || bytes.Contains(encoded, []byte(`\ufffd`))
}
