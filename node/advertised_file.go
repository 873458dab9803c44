package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/actors/message/setting"
)

const (
	advertisedFilePoll = 20 * time.Millisecond
	// rewriteTimeout is how long a start waits for a new file if an earlier start has read this one.
	rewriteTimeout = 10 * time.Second
)

// AwaitAdvertised waits until a file has a complete line, and returns it as the value of
// advertised.listeners. A container engine chooses a mapped port only when the container starts.
//
// The line end proves that the writer has finished. Test harnesses wait for the notice.
//
// A restarted container has a new port and still the old file. Each start touches the data
// directory after it has read the file, so a file that is older than the directory has been used.
func (s Sources) AwaitAdvertised(ctx context.Context, file string, notice io.Writer) (string, error) {
	given, err := s.Given()
	if err != nil {
		return "", err
	}
	data := cmp.Or(given["log.dirs"], given["log.dir"], setting.Layers{}.Text("log.dirs"))
	fmt.Fprintf(notice, "waiting for advertised.listeners: write them to %s, followed by a newline\n", file)
	for began := time.Now(); ; {
		isOld := changedAt(file).Before(changedAt(data))
		line, err := readAdvertised(file)
		if err != nil {
			return "", err
		}
		if line != "" && (!isOld || time.Since(began) >= rewriteTimeout) {
			if isOld {
				fmt.Fprintf(notice, "%s has not changed since the last start: using its old address\n", file)
			}
			_ = os.Chtimes(data, time.Time{}, time.Now()) // a missing one is created later
			return line, nil
		}
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-time.After(advertisedFilePoll):
		}
	}
}

// readAdvertised returns the file's line; empty while it is missing or incomplete.
func readAdvertised(file string) (string, error) {
	content, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("advertised.listeners cannot be read: %w", err)
	}
	text := string(content)
	if !strings.Contains(text, "\n") {
		return "", nil
	}
	line := strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	if !strings.Contains(line, "://") || strings.ContainsAny(line, "\n=") {
		return "", fmt.Errorf("%s must have one line, such as PLAINTEXT://localhost:32768", file)
	}
	return line, nil
}
