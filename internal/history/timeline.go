package history

import (
	"cmp"
	_ "embed" // for the page
	"errors"
	"html/template"
	"io"
	"os"
	"path/filepath"
)

var (
	//go:embed timeline.html
	timelineHTML string
	//go:embed timeline.js
	timelineScript string
)

// Timeline is the page about a failed run.
type Timeline struct {
	*History
	// Test names the run.
	Test string
	// Verdict is a sentence about the faults that are needed.
	Verdict string
	// Needed are the numbers of the spans that the page highlights.
	Needed []int
	// Replay is the command that repeats the run.
	Replay string
}

// Write saves the page. Its directory may be shared, so a link at the path is replaced and not
// followed.
func (e *Timeline) Write(path string) error {
	f, err := os.CreateTemp(filepath.Dir(path), "chaos-*.tmp")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(e.render(f), f.Chmod(0o644), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

func (e *Timeline) render(w io.Writer) error {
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
		"Title": cmp.Or(FirstLine(e.Failure), e.Test+" fails"), "Run": e, "Texts": texts, "Requests": requests,
		"Script": template.JS(timelineScript),
	})
}
