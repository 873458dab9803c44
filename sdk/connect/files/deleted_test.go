package files

import (
	"os"
	"runtime"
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
