//go:build integration

package files

import (
	"os"
	"testing"
	"time"
)

func TestALogIsCreatedAndRotatedUnseen(t *testing.T) {
	for _, pattern := range []string{"a.log", "*.log", "[ab].log"} {
		for _, way := range []string{"rename", "copytruncate", "rename gzip"} {
			f := follow(t, pattern)
			f.append("other.log", "")
			f.append("a.log.9", "earlier\n")
			f.must(os.Chtimes(f.path("a.log.9"), time.Time{}, time.Now().Add(-time.Hour)))
			f.expect("")
			f.stop()
			for _, line := range []string{"1\n", "2\n"} {
				f.append("a.log", line)
				f.rotate(way)
			}
			f.append("a.log", "3\n")
			f.expect("1 2 3")
			f.stop()
			f.expect("")
		}
	}
}

func TestRotationsInANewDirectory(t *testing.T) {
	f := follow(t, "*/a.log")
	f.expect("")
	f.must(os.Mkdir(f.path("pod"), 0o700))
	f.append("pod/a.log.1", "1\n")
	f.append("pod/a.log", "2\n")
	f.expect("1 2")
	if len(f.offsets) != 2 {
		t.Errorf("two files have the offsets %s", f.offsets)
	}
}
