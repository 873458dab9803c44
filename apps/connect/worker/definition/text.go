package definition

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"github.com/troupe-broker/troupe/internal/format/properties"
)

const fileBytesMax = 4 << 20

// ReadText returns a file, or stdin for "-", as UTF-8 without a byte order mark. Its lines end
// with \n.
func ReadText(path string, stdin io.Reader) (string, error) {
	in := stdin
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return "", err
		}
		defer file.Close()
		in = file
	}
	content, err := io.ReadAll(io.LimitReader(in, fileBytesMax+1))
	if err != nil {
		return "", err
	}
	decoded, err := decode(content)
	if err != nil {
		return "", fmt.Errorf("%s: %w", shown(path), err)
	}
	return decoded, nil
}

func shown(path string) string {
	if path == "-" {
		return "the standard input"
	}
	return path
}

func decode(content []byte) (string, error) {
	if len(content) > fileBytesMax {
		return "", errors.New("it has more than 4 MiB")
	}
	all, err := Decode(content)
	lines := strings.Split(all, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "```") { // pasted from Markdown
			lines[i] = ""
		}
	}
	return strings.Join(lines, "\n"), err
}

// Decode returns UTF-8 or UTF-16 as UTF-8 without byte order marks. Its lines end with \n.
func Decode(content []byte) (_ string, err error) {
	if properties.IsUTF16(content) {
		order := unicode.LittleEndian
		if content[0] == 0 {
			order = unicode.BigEndian
		}
		content, err = unicode.UTF16(order, unicode.UseBOM).NewDecoder().Bytes(content)
		if err != nil {
			return "", err
		}
	}
	const byteOrderMark, endOfFile = "\ufeff", "\x1a"
	all := string(bytes.TrimSuffix(content, []byte(endOfFile)))
	all = strings.ReplaceAll(strings.ReplaceAll(all, "\r\n", "\n"), "\r", "\n")
	var unmarked strings.Builder
	number, hasMarks := 0, strings.Contains(all, byteOrderMark)
	for line := range strings.Lines(all) {
		number++
		if !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			return "", fmt.Errorf("line %d: it is neither UTF-8 nor UTF-16: save the file as UTF-8", number)
		}
		if hasMarks { // files that are joined have several
			unmarked.WriteString(strings.TrimLeft(line, byteOrderMark))
		}
	}
	if hasMarks {
		return unmarked.String(), nil
	}
	return all, nil
}
