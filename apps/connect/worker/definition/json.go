package definition

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// AbsentTag marks the node of JSON's null, which sets nothing.
const AbsentTag = "absent"

// ParseJSON returns the values in a text as trees of YAML, which keep lines, the order of names and
// the digits of numbers.
func ParseJSON(content string) (documents []*yaml.Node, err error) {
	content = plainJSON(content)
	if err := checkJSON(content); err != nil {
		return nil, err
	}
	p := jsonParser{Decoder: json.NewDecoder(strings.NewReader(content)), content: content, line: 1}
	p.UseNumber()
	for p.More() {
		documents = append(documents, p.node())
	}
	return documents, nil
}

// checkJSON returns the first fault of a text with its line.
func checkJSON(content string) error {
	decoder := json.NewDecoder(strings.NewReader(content))
	for {
		start := int(decoder.InputOffset())
		switch err := decoder.Decode(new(json.RawMessage)); {
		case err == nil:
			continue
		case err == io.EOF:
			return nil
		}
		// Only Unmarshal has the exact offset.
		err := json.Unmarshal([]byte(content[start:]), new(json.RawMessage))
		end := len(content)
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			end = start + text.JSONFault(content[start:], syntax)
		}
		if rest := content[end:]; strings.IndexAny(rest, "'“”„‘’") == 0 {
			err = errors.New(`JSON has straight double quotes (") around names and texts`)
		} else if strings.HasPrefix(rest, "\u00a0") {
			err = errors.New(text.NoBreakAdvice)
		}
		return fmt.Errorf("line %d: it is not JSON: %w", 1+strings.Count(content[:end], "\n"), err)
	}
}

// jsonParser reads a text that checkJSON has accepted.
type jsonParser struct {
	*json.Decoder
	content string
	// line is that of the byte at offset.
	line, offset int
}

func (p *jsonParser) node() *yaml.Node {
	token, _ := p.Token()
	end := int(p.InputOffset())
	p.line += strings.Count(p.content[p.offset:end], "\n")
	p.offset = end
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: p.line, Style: yaml.DoubleQuotedStyle}
	switch token {
	case json.Delim('{'):
		n.Kind = yaml.MappingNode
	case json.Delim('['):
		n.Kind = yaml.SequenceNode
	case nil:
		n.Tag = AbsentTag
		return n
	default:
		n.Value = fmt.Sprint(token)
		if _, isText := token.(string); !isText {
			n.Style = 0
		}
		return n
	}
	for p.More() {
		n.Content = append(n.Content, p.node())
	}
	_, _ = p.Token() // the closing bracket
	return n
}

// plainJSON replaces comments, and commas before a closing bracket, by blanks.
func plainJSON(content string) string {
	plain, comma := []byte(content), -1
	for i := 0; i < len(content); i++ {
		if length := commentLength(content[i:]); length > 0 {
			for j := i; j < i+length; j++ {
				if plain[j] != '\n' {
					plain[j] = ' '
				}
			}
			i += length - 1
			continue
		}
		switch content[i] {
		case ' ', '\t', '\n':
			continue
		case '/': // a fault, which checkJSON reports
			return string(plain)
		case ',':
			comma = i
			continue
		case '}', ']':
			if comma >= 0 {
				plain[comma] = ' '
			}
		case '"':
			for i++; i < len(content) && content[i] != '"'; i++ {
				if content[i] == '\\' {
					i++
				}
			}
		}
		comma = -1
	}
	return string(plain)
}

// commentLength returns that of the comment with which a text begins, or 0.
func commentLength(rest string) int {
	if strings.HasPrefix(rest, "/*") {
		if end := strings.Index(rest[2:], "*/"); end >= 0 {
			return end + len("/**/")
		}
	}
	if rest[0] == '#' || strings.HasPrefix(rest, "//") {
		comment, _, _ := strings.Cut(rest, "\n")
		return len(comment)
	}
	return 0
}
