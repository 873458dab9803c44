package node

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitAdvertised(t *testing.T) {
	for _, c := range []struct{ content, want, failure string }{
		{content: "A://host:1\n", want: "A://host:1"},
		{content: "\ufeffA://host:1,B://host:2 \r\n\r\n", want: "A://host:1,B://host:2"},
		{content: "A://host:32", failure: "deadline exceeded"},
		{content: "", failure: "deadline exceeded"},
		{content: "\n", failure: "one line"},
		{content: "host:1\n", failure: "one line"},
		{content: "advertised.listeners=A://host:1\n", failure: "one line"},
		{content: "A://host:1\nB://host:2\n", failure: "one line"},
	} {
		synctest.Test(t, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "advertised")
			time.AfterFunc(time.Second, func() {
				if err := os.WriteFile(file, []byte(c.content), 0o600); err != nil {
					t.Error(err)
				}
			})
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			got, err := Sources{}.AwaitAdvertised(ctx, file, io.Discard)
			isWrongError := err != nil && !strings.Contains(err.Error(), c.failure)
			if got != c.want || (err != nil) != (c.failure != "") || isWrongError {
				t.Errorf("%q gives %q and %v, want %q and %q", c.content, got, err, c.want, c.failure)
			}
		})
	}
}

func TestAwaitAdvertisedAfterARestart(t *testing.T) {
	file, data := filepath.Join(t.TempDir(), "advertised"), t.TempDir()
	write := func(line string) {
		time.Sleep(20 * time.Millisecond) // the clock of files is coarse
		if err := os.WriteFile(file, []byte(line+"\n"), 0o600); err != nil {
			t.Error(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
	start := func(t *testing.T, want string) {
		got, err := Sources{Set: []string{"log.dirs=" + data}}.AwaitAdvertised(t.Context(), file, io.Discard)
		if got != want || err != nil {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
	write("A://host:1")
	start(t, "A://host:1")

	written := make(chan struct{})
	time.AfterFunc(200*time.Millisecond, func() {
		defer close(written)
		write("A://host:2")
	})
	start(t, "A://host:2")
	<-written

	synctest.Test(t, func(t *testing.T) { start(t, "A://host:2") }) // nobody writes it again
}
