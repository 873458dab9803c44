// Package properties reads the configuration files of Kafka's brokers and clients.
package properties

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Property is a name with its value. Neither has blanks around it, since Kafka removes them.
type Property struct {
	Name, Value string
	// Line is where it begins, counted from 1.
	Line int
}

// LineError is a mistake in one line of a configuration file.
type LineError struct {
	Line int
	Err  error
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

// blanks are the characters that java.util.Properties skips at the start of a line.
const blanks = " \t\f"

// Parse reads a file as java.util.Properties does, but in UTF-8. It accepts the byte order mark and
// the line ends of Windows. A backslash is an ordinary character in the values of the names in
// verbatim, as it is for librdkafka. Errors contain no values.
func Parse(content []byte, verbatim ...string) (all []Property, err error) {
	content = bytes.TrimPrefix(content, []byte("\xef\xbb\xbf"))
	if IsUTF16(content) {
		return nil, errors.New("it is UTF-16: save it as UTF-8")
	}
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content)), "\n")
	for i := 0; i < len(lines); i++ {
		first, line := i+1, strings.TrimLeft(lines[i], blanks)
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		name, _ := cutProperty(line)
		escapes := !slices.Contains(verbatim, name)
		for escapes && continues(line) {
			line = line[:len(line)-1]
			if i+1 < len(lines) {
				i++
				line += strings.TrimLeft(lines[i], blanks)
			}
		}
		p, err := parseLine(line, escapes)
		if err != nil {
			return nil, &LineError{Line: first, Err: err}
		}
		if p.Name != "" || p.Value != "" {
			p.Line = first
			all = append(all, p)
		}
	}
	return all, nil
}

// IsUTF16 recognises UTF-16 by its byte order mark, or because every second byte of English text is
// zero.
func IsUTF16(content []byte) bool {
	if bytes.HasPrefix(content, []byte("\xff\xfe")) || bytes.HasPrefix(content, []byte("\xfe\xff")) {
		return true
	}
	return len(content) > 1 && (content[0] == 0) != (content[1] == 0)
}

func parseLine(line string, escapes bool) (Property, error) {
	if !utf8.ValidString(line) {
		return Property{}, errors.New("it is not UTF-8: save the file as UTF-8")
	}
	name, value := cutProperty(line)
	name, err := unescape(name)
	if err == nil && escapes {
		value, err = unescape(value)
	}
	return Property{Name: strings.TrimSpace(name), Value: strings.TrimSpace(value)}, err
}

// continues reports whether a line ends with a backslash that is not itself escaped.
func continues(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// cutProperty splits a line at the first '=', ':' or blank that is not escaped.
func cutProperty(line string) (name, value string) {
	end := 0
	for end < len(line) && !strings.ContainsRune("=:"+blanks, rune(line[end])) {
		if line[end] == '\\' {
			end++
		}
		end++
	}
	end = min(end, len(line))
	value = strings.TrimLeft(line[end:], blanks)
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], blanks)
	}
	return line[:end], value
}

// unescape replaces the escapes of java.util.Properties. A character beyond 16 bits has two.
func unescape(s string) (string, error) {
	var units []uint16
	for {
		before, after, _ := strings.Cut(s, `\`)
		units = append(units, utf16.Encode([]rune(before))...)
		if after == "" {
			return string(utf16.Decode(units)), nil
		}
		r, size := utf8.DecodeRuneInString(after)
		if i := strings.IndexRune("tnrf", r); i >= 0 {
			r = rune("\t\n\r\f"[i])
		}
		if r == 'u' {
			size = len("u0000")
			code, err := strconv.ParseUint(after[1:min(size, len(after))], 16, 16)
			if err != nil || len(after) < size {
				return "", errors.New(`\u needs four hexadecimal digits: write a backslash as \\`)
			}
			units = append(units, uint16(code))
		} else {
			units = utf16.AppendRune(units, r)
		}
		s = after[size:]
	}
}
