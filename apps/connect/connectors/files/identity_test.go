//go:build integration

package files

import (
	"os"
	"strings"
	"testing"
)

func (f *folder) birth(name string) int64 {
	info, err := os.Stat(f.path(name))
	f.must(err)
	return entryOf(f.path(name), info).born
}

// replace deletes a file, and creates another in a later tick of the clock.
func (f *folder) replace(old, name, text string) {
	earlier := f.birth(old)
	if earlier == 0 {
		f.Skip("the file system has no times of birth")
	}
	for born := earlier; born == earlier; born = f.birth(name) {
		f.must(os.Remove(f.path(old)))
		f.append(name, text)
		old = name
	}
}

func TestNewFileWithKnownBytes(t *testing.T) {
	for _, name := range []string{"b.txt", "a-2.txt", "a.txt"} {
		for _, isDown := range []bool{false, true} {
			f := follow(t, "*.txt")
			f.append("a.txt", "1\n")
			f.expect("1")
			if isDown {
				f.stop()
			}
			f.replace("a.txt", name, "1\n2\n")
			f.expect("1 2")
			if (f.details["reread"] != "") != (name == "a.txt") {
				t.Errorf("%s gives %q", name, f.details)
			}
		}
	}
}

func TestNewFileAfterOneWithoutRows(t *testing.T) {
	for _, text := range []string{"", "a;b\n"} {
		f := follow(t, "*.csv", "format=csv", "stop.at.end=true")
		f.append("a.csv", text)
		f.expect("")
		f.stop()
		f.replace("a.csv", "a.csv", "\na,b\n1,2\n")
		f.start()
		var rows int
		for batch, err := f.source.Poll(f.Context()); err == nil; batch, err = f.source.Poll(f.Context()) {
			rows += len(batch.Records)
		}
		if rows != 1 {
			t.Errorf("%d rows follow %q", rows, text)
		}
	}
}

func TestCopiesAreReported(t *testing.T) {
	f := follow(t, "a*")
	edge := strings.Repeat("x", markBytes) + "\n"
	f.append("a", edge+"1\n"+edge)
	f.must(os.Link(f.path("a"), f.path("also")))
	f.expect(f.text("a"))
	f.append("a.1", f.text("a"))
	f.append("a.2", edge+"2\n"+edge)
	f.expect(f.text("a.2"))
	if !strings.HasPrefix(f.details["copy"], f.path("a.1")) {
		t.Errorf("the status has %q", f.details)
	}
}

func TestLinkMovesPastAFile(t *testing.T) {
	f := follow(t, "now.log")
	f.append("0.log", "0\n")
	f.append("1.log", "1\n")
	f.must(os.Symlink("1.log", f.path("now.log")))
	f.expect("1")
	f.stop()
	for _, name := range []string{"2.log", "other.log", "3.log"} {
		f.append(name, name+"\n")
	}
	f.must(os.Remove(f.path("now.log")))
	f.must(os.Symlink("3.log", f.path("now.log")))
	f.expect("3.log")
	if lost := f.details["lost"]; !strings.HasSuffix(lost, "2.log") || strings.Contains(lost, ", /") {
		t.Errorf("the status has %q", lost)
	}
}
