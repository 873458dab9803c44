//go:build integration

package files

import (
	"os"
	"testing"
)

func TestAnotherPathRepeatsNothing(t *testing.T) {
	f := follow(t, "one/a.log")
	follows := func(file, want string) {
		t.Helper()
		f.stop()
		f.task = f.folder.task(Source(), file, "topic=t")
		f.expect(want)
	}
	f.must(os.Mkdir(f.path("one"), 0o700))
	f.append("one/a.log", "1\n")
	f.expect("1")
	f.append("one/a.log", "2\n")
	f.rename("one/a.log", "one/a.log.1")
	f.append("one/a.log", "3\n")
	f.must(os.Symlink("one", f.path("link")))
	follows("link/*.log", "2 3")
	follows("one/a.log", "")
	if f.birth("one/a.log") != 0 {
		f.rename("one", "two")
		f.append("two/a.log", "4\n")
		follows("two/a.log", "4")
	}
}

func TestAFileThatReturnsIsReported(t *testing.T) {
	f := follow(t, "now/a.log")
	for _, release := range []string{"1", "2"} {
		f.must(os.Mkdir(f.path(release), 0o700))
		f.append(release+"/a.log", release+"\n")
	}
	f.replace("2/a.log", "2/a.log", "2\n")
	for i, release := range []string{"1", "2", "1"} {
		f.must(os.Symlink(release, f.path("next")))
		f.rename("next", "now")
		f.expect(release)
		f.stop()
		if (f.details["reread"] != "") != (i == 2) {
			t.Errorf("step %d gives %q", i, f.details)
		}
	}
}
