package manifest

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/apps/connect/worker/definition"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const unrendered = "this is an unrendered template: render it first, such as with 'helm template' or envsubst"

// pattern compiles an expression at its first use, so that the start of a node does not pay for it.
func pattern(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

// templateAction matches a line with an action of Helm or Jinja outside of quotes and comments.
var templateAction = pattern(`(?m)^[^#"'\n]*\{[{%]`)

// parse returns the documents of a text, without aliases. After an error, it returns those before
// it. The error begins with "line N: ".
func parse(content string, onlyJSON bool, b *budget) ([]*yaml.Node, error) {
	if start := strings.TrimSpace(content); onlyJSON || strings.HasPrefix(start, "{") || strings.HasPrefix(start, "[") {
		if documents, err := definition.ParseJSON(content); err == nil || onlyJSON {
			return documents, err
		}
	}
	in := &lineReader{rest: content}
	documents, err := parseYAML(in)
	if err != nil {
		err = explain(content, in.lines, err)
	}
	e := expander{budget: b, sizes: map[*yaml.Node]size{}}
	for i, n := range documents {
		if _, err := e.expand(n); err != nil {
			return documents[:i], err
		}
	}
	return documents, err
}

func parseYAML(in io.Reader) (documents []*yaml.Node, err error) {
	for decoder := yaml.NewDecoder(in); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return documents, err
		}
		documents = append(documents, document.Content...)
	}
}

// lineReader returns at most a line at a time, and so shows how far the parser has come.
type lineReader struct {
	rest  string
	lines int
}

func (r *lineReader) Read(p []byte) (int, error) {
	if r.rest == "" {
		return 0, io.EOF
	}
	part := r.rest[:min(len(p), len(r.rest))]
	if end := strings.IndexByte(part, '\n'); end >= 0 {
		part = part[:end+1]
		r.lines++
	}
	r.rest = r.rest[len(part):]
	return copy(p, part), nil
}

// cutLine splits "line N: message". The line is 0 if there is none.
func cutLine(message string) (line int, rest string) {
	number, rest, _ := strings.Cut(strings.TrimPrefix(message, "line "), ": ")
	line, err := strconv.Atoi(number)
	if err != nil {
		return 0, message
	}
	return line, rest
}

// explain returns a syntax error with its line and its likely cause. It quotes nothing of the file,
// which may have passwords.
//
// The parser names the start of the enclosing block, which can be thousands of lines away. The
// faulty line is the first with which the text has the same error, shortly before the parser's end.
func explain(content string, linesRead int, err error) error {
	const linesSearched = 63
	first := max(0, linesRead-linesSearched)
	offset := sort.Search(linesRead-first, func(i int) bool {
		_, again := parseYAML(strings.NewReader(firstLines(content, first+i+1)))
		return again != nil && again.Error() == err.Error()
	})
	line, message := cutLine(strings.TrimPrefix(err.Error(), "yaml: "))
	if offset > 0 || first == 0 || line == 0 || line > 1+strings.Count(content, "\n") {
		line = first + offset + 1
	}
	start := firstLines(content, line)
	faulty := start[len(firstLines(content, line-1)):]
	switch action, noBreak := templateAction().FindStringIndex(start), text.NoBreakLine(start); {
	case action != nil:
		line, message = 1+strings.Count(content[:action[0]], "\n"), unrendered
	case strings.Contains(content, "\n<<<<<<< "):
		message = "the file has the markers of a merge conflict"
	case strings.Contains(message, "unknown anchor"), strings.Contains(message, "alphabetic or numeric"):
		message = `a value that begins with * or & needs quotes, as in "*", unless it names an anchor`
	case strings.HasPrefix(strings.TrimLeft(faulty, " "), "\t"):
		message = "YAML is indented with spaces, not tabs"
	case strings.HasPrefix(faulty, "```"):
		message = "this is a code fence of Markdown: remove it"
	case noBreak > 0:
		line, message = noBreak, text.NoBreakAdvice
	default:
		message = "this is not valid YAML (" + message + "): check the indentation and the quotes"
	}
	return fmt.Errorf("line %d: %s", line, message)
}

func firstLines(content string, count int) string {
	rest := content
	for range count {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	return content[:len(content)-len(rest)]
}

// expander replaces aliases by the nodes of their anchors, and charges each use to the budget.
type expander struct {
	budget *budget
	// sizes has the anchors that are complete.
	sizes map[*yaml.Node]size
}

func (e expander) expand(n *yaml.Node) (total size, err error) {
	if n.Kind == yaml.AliasNode {
		total, isComplete := e.sizes[n.Alias]
		if !isComplete {
			return size{}, fmt.Errorf("line %d: an anchor contains itself", n.Line)
		}
		if err := e.budget.spend(total); err != nil {
			return size{}, fmt.Errorf("line %d: %w", n.Line, err)
		}
		line := n.Line
		*n = *n.Alias
		n.Line = line
		return total, nil
	}
	total = size{len(n.Value), 1}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Kind == yaml.MappingNode { // {{ name }}
			return size{}, fmt.Errorf("line %d: %s", child.Line, unrendered)
		}
		part, err := e.expand(child)
		if err != nil {
			return size{}, err
		}
		total.bytes += part.bytes
		total.nodes += part.nodes
	}
	if n.Anchor != "" {
		e.sizes[n] = total
	}
	return total, nil
}
