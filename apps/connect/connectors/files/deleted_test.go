//go:build integration

package files

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestWriterGoesOnInADeletedFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows deletes no open file")
	}
	for name, remove := range map[string]func(*follower){
		"deleted": func(f *follower) { f.must(os.Remove(f.path("a.log"))) },
		"packed":  func(f *follower) { f.rotate("rename gzip") },
		"packed later": func(f *follower) {
			f.rotate("rename")
			f.expect("")
			f.pack("a.log.1")
		},
		"moved away": func(f *follower) { f.must(os.Rename(f.path("a.log"), f.TempDir()+"/a.log")) },
	} {
		t.Run(name, func(t *testing.T) {
			f := follow(t, "a.log")
			f.append("a.log", "1\n")
			writer, err := os.OpenFile(f.path("a.log"), os.O_WRONLY|os.O_APPEND, 0)
			f.must(err)
			defer writer.Close()
			f.expect("1")
			remove(f)
			f.expect("")
			for _, word := range []string{"2", "3"} {
				_, err = writer.WriteString(word + "\n")
				f.must(err)
				f.expect(word)
			}
			f.append("a.log", "4\n")
			f.expect("4")
			f.stop()
			f.expect("")
		})
	}
}

func TestADeletedFileIsClosedWhenIdle(t *testing.T) {
	f := follow(t, "a.log")
	f.append("a.log", "1\n")
	f.expect("1")
	f.must(os.Remove(f.path("a.log")))
	f.expect("")
	kept := &f.source.deleted[0]
	kept.since = time.Now().Add(-idleTime)
	file := kept.file
	f.expect("")
	if _, err := file.Stat(); err == nil {
		t.Error("its space is not freed")
	}
}

func TestNamesThatAreNoUTF8(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux takes any bytes as a name")
	}
	f := follow(t, "*.log")
	f.append("M\xf6ller.log", "1\n")
	f.append("M\xfcller.log", "2\n")
	f.expect("1 2")
	f.rename("M\xfcller.log", "M\xfcller.log.1")
	f.expect("")
	f.stop()
	f.append("M\xfcller.log.1", "3\n")
	f.expect("3")
}

func TestADirectoryOfManyFilesReturns(t *testing.T) {
	const count = missingMin + 200
	f := follow(t, "in/*.log")
	f.must(os.Mkdir(f.path("in"), 0o700))
	for i := range count {
		f.append(fmt.Sprintf("in/%d.log", i), "x\n")
	}
	f.expect(strings.Repeat("x ", count))
	f.stop()
	f.rename("in", "away")
	f.expect("")
	f.stop()
	f.expect("")
	f.append("away/7.log", "y\n")
	f.rename("away", "in")
	f.expect("y")

	f.stop()
	f.rename("in", "away")
	f.must(os.Mkdir(f.path("in"), 0o700))
	for i := range 150 {
		f.append(fmt.Sprintf("in/new%d.log", i), "z\n")
	}
	f.expect(strings.Repeat("z ", 150))
	if got := len(f.offsets); got != missingMin+150 {
		t.Errorf("%d files are remembered", got)
	}
}
