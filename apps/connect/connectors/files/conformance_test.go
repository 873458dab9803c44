//go:build integration

package files

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

func TestSourceConforms(t *testing.T) {
	t.Parallel()
	f := newFolder(t)
	connecttest.TestSource(t, connecttest.Source{Connector: Source(), Topic: "t",
		Settings: func(dir string) []string {
			f.dir = dir
			return []string{"topic=t", "file=" + f.path("a.log")}
		},
		Add: func(_ string, items []string) {
			_, err := os.Stat(f.path("a.log"))
			f.append("a.log", strings.Join(items[:10], "\n")+"\n")
			if err == nil { // files that were rotated before the first start are not read
				f.rotate("rename")
			}
			f.append("a.log", strings.Join(items[10:], "\n")+"\n")
		}})
}

func TestSinkConforms(t *testing.T) {
	t.Parallel()
	connecttest.TestSink(t, connecttest.Sink{Connector: Sink(),
		Settings: func(dir string) []string { return []string{"file=" + filepath.Join(dir, "out")} },
		Read: func(dir string) []string {
			content, _ := os.ReadFile(filepath.Join(dir, "out"))
			return []string{string(content)}
		}})
}
