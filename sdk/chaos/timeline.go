package chaos

import (
	"cmp"
	_ "embed" // for the page
	"errors"
	"html/template"
	"io"
	"os"
	"path/filepath"
	"regexp"
)

var (
	//go:embed timeline.html
	timelineHTML string
	//go:embed timeline.js
	timelineScript string
)

var notInFileNames = regexp.MustCompile(`[^\pL\pN=_-]+`)

// writeTimeline writes the page for the subtest with this name, and returns its path.
func (e *explanation) writeTimeline(name string) (string, error) {
	const nameMax = 200
	if len(name) > nameMax { // its end has the seed
		name = name[len(name)-nameMax:]
	}
	path := filepath.Join(os.TempDir(), "chaos-"+notInFileNames.ReplaceAllString(name, "-")+".html")
	// The directory is shared, so a link at the path is replaced and not followed.
	f, err := os.CreateTemp("", "chaos-*.tmp")
	if err != nil {
		return "", err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(e.renderTimeline(f), f.Chmod(0o644), f.Close()); err != nil {
		return "", err
	}
	return path, os.Rename(f.Name(), path)
}

func (e *explanation) renderTimeline(w io.Writer) error {
	page, err := template.New("").Parse(timelineHTML)
	if err != nil {
		return err
	}
	// A request is a list of numbers, in which a text is its index in texts.
	var texts []string
	indexes := map[string]int64{}
	index := func(text string) int64 {
		i, known := indexes[text]
		if !known {
			i = int64(len(texts))
			indexes[text] = i
			texts = append(texts, text)
		}
		return i
	}
	requests := make([][11]int64, len(e.Requests))
	for i, q := range e.Requests {
		requests[i] = [...]int64{q.At.Microseconds(), (q.At + q.Took).Microseconds(), index(q.Client), int64(q.Node), index(q.API),
			index(q.Topic), index(q.Detail), index(q.Error), int64(q.Records), index(q.Values), 0}
		if q.HasWrong || q.CommitsWrong {
			requests[i][10] = 1
		}
	}
	return page.Execute(w, map[string]any{
		"Title": cmp.Or(firstLine(e.Failure), e.Test+" fails"), "Run": e, "Texts": texts, "Requests": requests,
		"Script": template.JS(timelineScript),
	})
}
