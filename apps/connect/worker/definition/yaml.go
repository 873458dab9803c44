package definition

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/internal/format/text"
)

func parseYAML(content string) (documents []*yaml.Node, err error) {
	decoder := yaml.NewDecoder(strings.NewReader(content))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if err == io.EOF {
			return documents, nil
		}
		if err != nil {
			return nil, explainYAML(content, strings.TrimPrefix(err.Error(), "yaml: "))
		}
		if root := document.Content[0]; root.Kind != yaml.ScalarNode || root.Value != "" {
			documents = append(documents, root)
		}
	}
}

// explainYAML adds the likely cause to a message of the parser.
func explainYAML(content, message string) error {
	switch noBreak := text.NoBreakLine(content); {
	case strings.Contains(message, "unknown anchor"): // its name can be a password
		return errors.New("a value begins with * and is no alias: put it in quotes")
	case noBreak > 0:
		return fmt.Errorf("%s (line %d has a no-break space)", message, noBreak)
	case strings.Contains(content, "\n\t"):
		return fmt.Errorf("%s (YAML is indented with blanks, not tabs)", message)
	}
	return fmt.Errorf("%s (YAML)", message)
}
