//go:build integration && unix

package files

import (
	"strings"
	"syscall"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect"
)

func TestPipesAreNeverOpened(t *testing.T) {
	f := follow(t, "*")
	f.must(syscall.Mkfifo(f.path("pipe"), 0o600))
	f.expect("")
	for c, settings := range map[*connect.Connector][]string{Source(): {"topic=t"}, Sink(): nil} {
		task := f.folder.task(c, "pipe", settings...)
		if err := c.Check(t.Context(), &task); err == nil || !strings.Contains(err.Error(), "name a regular file") {
			t.Errorf("%s gives %v", c.Class, err)
		}
	}
}
