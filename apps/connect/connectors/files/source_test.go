//go:build integration

package files

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/troupe-broker/troupe/sdk/connect"
	"github.com/troupe-broker/troupe/sdk/connect/connecttest"
)

// folder is a directory whose files get distinct times.
type folder struct {
	*testing.T
	dir     string
	clock   time.Time
	details map[string]string
}

func newFolder(t *testing.T) *folder {
	return &folder{t, t.TempDir(), time.Now().Add(time.Hour), map[string]string{}}
}

func (f *folder) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *folder) path(name string) string { return filepath.Join(f.dir, name) }

func (f *folder) text(name string) string {
	content, err := os.ReadFile(f.path(name))
	f.must(err)
	return string(content)
}

func (f *folder) append(name, text string) {
	file, err := os.OpenFile(f.path(name), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	f.must(err)
	_, err = file.WriteString(text)
	f.must(err)
	f.must(file.Close())
	f.clock = f.clock.Add(time.Second)
	f.must(os.Chtimes(f.path(name), f.clock, f.clock))
}

func (f *folder) rename(from, to string) { f.must(os.Rename(f.path(from), f.path(to))) }

func (f *folder) pack(name string) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	io.WriteString(w, f.text(name))
	w.Close()
	info, err := os.Stat(f.path(name))
	f.must(err)
	f.append(name+".gz", packed.String())
	f.must(os.Chtimes(f.path(name+".gz"), info.ModTime(), info.ModTime()))
	f.must(os.Remove(f.path(name)))
}

// rotate shifts a.log.N, and moves the content of a.log to a.log.1.
func (f *folder) rotate(way string) {
	for n := 5; n > 0; n-- {
		for _, suffix := range []string{"", ".gz"} {
			os.Rename(f.path(fmt.Sprint("a.log.", n, suffix)), f.path(fmt.Sprint("a.log.", n+1, suffix)))
		}
	}
	if strings.HasPrefix(way, "copytruncate") {
		f.append("a.log.1", f.text("a.log"))
		f.must(os.Truncate(f.path("a.log"), 0))
	} else {
		f.rename("a.log", "a.log.1")
	}
	if strings.HasSuffix(way, "gzip") {
		f.pack("a.log.1")
	}
	f.append("a.log", "")
}

func (f *folder) task(c *connect.Connector, file string, settings ...string) connect.Task {
	config, err := connect.NewConfig(c.Settings, connecttest.Settings(append(settings, "file="+f.path(file))...))
	f.must(err)
	return connect.Task{Count: 1, Config: config, Directories: []string{f.dir}, Log: slog.New(slog.DiscardHandler),
		Report: func(name, value string) { f.details[name] = value }}
}

// follower drives a source step by step, and keeps its offsets as JSON.
type follower struct {
	*folder
	task    connect.Task
	source  *source
	offsets map[string][]byte
}

func follow(t *testing.T, file string, settings ...string) *follower {
	f := &follower{folder: newFolder(t), offsets: map[string][]byte{}}
	f.task = f.folder.task(Source(), file, append(settings, "topic=t")...)
	t.Cleanup(f.stop)
	return f
}

func (f *follower) stop() {
	if f.source != nil {
		f.source.Close()
	}
	f.source = nil
}

func (f *follower) start() {
	task := &connect.SourceTask{Task: f.task}
	for _, stored := range f.offsets {
		var o connect.Offset
		decoder := json.NewDecoder(bytes.NewReader(stored))
		decoder.UseNumber()
		f.must(decoder.Decode(&o))
		task.Offsets = append(task.Offsets, o)
	}
	opened, err := openSource(f.Context(), task)
	f.must(err)
	f.source = opened.(*source)
}

// expect reads all that is there, and compares it with words.
func (f *follower) expect(want string) {
	f.Helper()
	if f.source == nil {
		f.start()
	}
	var got []string
	for range 2 {
		_, err := f.source.scan()
		f.must(err)
		f.source.plan()
		for len(f.source.queue)+len(f.source.changes) > 0 {
			batch, err := f.source.Poll(f.Context())
			f.must(err)
			for _, r := range batch.Records {
				got = append(got, fmt.Sprint(r.Value.Value))
			}
			for _, o := range batch.Offsets {
				name := nameIn(o.Partition, "filename")
				f.offsets[name], _ = json.Marshal(o)
				if o.Position == nil {
					delete(f.offsets, name)
				}
			}
		}
	}
	if !slices.Equal(got, strings.Fields(want)) {
		f.Fatalf("got %q, want %q", got, want)
	}
}

func TestRotation(t *testing.T) {
	for _, file := range []string{"a.log", "a.log*"} {
		for _, way := range []string{"rename", "copytruncate", "rename and gzip", "copytruncate and gzip"} {
			for _, isDown := range []bool{false, true} {
				t.Run(fmt.Sprint(file, " ", way, " ", isDown), func(t *testing.T) { testRotation(follow(t, file), way, isDown) })
			}
		}
	}
}

func testRotation(f *follower, way string, isDown bool) {
	expect := func(want string) {
		f.Helper()
		f.expect(want)
		if isDown {
			f.stop()
		}
	}
	expect("")
	f.append("a.log", "1\n2\nha")
	expect("1 2")
	f.append("a.log", "lf\nlast")
	f.rotate(way)
	f.append("a.log", "unseen\n")
	f.rotate(way)
	f.append("a.log", "longer-than-the-first-file\n")
	expect("half last unseen longer-than-the-first-file")
	f.rotate(way)
	expect("")
	f.append("a.log", "between\n")
	f.rotate(way)
	f.append("a.log", "3\n")
	expect("between 3")
	f.stop()
	expect("")
	if f.details["lost"] != "" {
		f.Error(f.details["lost"])
	}
}

func TestMissedRotations(t *testing.T) {
	const bzipped = "\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\x40\xc2\x7e\x6e\x00\x00\x00\xc8\x00\x00" +
		"\x10\x10\x00\x20\x00\x21\x00\x82\xb1\x77\x24\x53\x85\x09\x04\x0c\x27\xe6\xe0"
	encoder, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	for name, text := range map[string]string{"a.log.1.bz2": bzipped, "a.log.1.zst": string(encoder.EncodeAll([]byte("2\n"), nil)),
		"a.log.1.log": "2\n", "a.log.1.xz": "", "a-2024-01-31.log": ""} {
		f := follow(t, "a.log")
		f.append("a.log.3.xz", "old")
		f.append("a.log", "1\n")
		f.expect("1")
		f.stop()
		f.rename("a.log", "a.log.2")
		f.append(name, text)
		f.append("a.log", "3\n")
		if text != "" {
			f.expect("2 3")
		} else {
			f.expect("3")
		}
		if lost := f.details["lost"]; strings.HasSuffix(lost, ": "+f.path(name)) != (text == "") || text != "" && lost != "" {
			t.Errorf("%s gives %q", name, lost)
		}
	}
}

func TestHoleAfterTruncation(t *testing.T) {
	f := follow(t, "a.log")
	f.append("a.log", "0\n")
	f.expect("0")
	for _, size := range []int64{2 << 20, 3 << 20} {
		f.rotate("copytruncate")
		f.must(os.Truncate(f.path("a.log"), size))
		f.append("a.log", "1\n")
		f.expect("1")
		f.stop()
		f.append("a.log", "2\n")
		f.expect("2")
	}
}

func TestReplacementIsComparedInWhole(t *testing.T) {
	f := follow(t, "a.log", "file.replaced=continue")
	edge := strings.Repeat("x", markBytes) + "\n"
	f.append("a.log", edge+"1\n"+edge)
	f.expect(edge + "1\n" + edge)
	f.append("new", edge+"1\n"+edge+"more\n")
	f.rename("new", "a.log")
	f.expect("more")
	f.append("new", edge+"2\n"+edge+"more\n")
	f.rename("new", "a.log")
	f.expect(f.text("a.log"))
	f.stop()
	f.must(os.Truncate(f.path("a.log"), 0))
	f.append("a.log", edge+"3\n"+edge+"more\n")
	f.expect(f.text("a.log"))
}

func TestWriterFinishesRenamedFile(t *testing.T) {
	f := follow(t, "a.log")
	f.append("a.log.9", "older\n")
	f.append("a.log", "1\nha")
	f.expect("1")
	f.rotate("rename")
	f.append("a.log.bak", "unrelated\n")
	f.expect("")
	f.append("a.log.1", "lf\n")
	f.append("a.log", "2\n")
	f.expect("half 2")
}

func TestCopyBeforeTruncation(t *testing.T) {
	f := follow(t, "a.log*")
	long := strings.Repeat("x", markBytes)
	f.append("a.log", long+"\n")
	f.expect(long)
	f.append("a.log.1", f.text("a.log"))
	f.append("a.log", "late\n")
	f.expect("late")
	f.must(os.Truncate(f.path("a.log"), 0))
	f.append("a.log", "new\n")
	f.expect("new")
}

func TestGoneFiles(t *testing.T) {
	f := follow(t, "a.log")
	f.append("a.log", "1\n")
	f.expect("1")
	f.append("a.log", "2")
	f.must(os.Remove(f.path("a.log")))
	f.append("a.log", "3\n")
	f.expect("2 3")
	f.stop()
	f.must(os.Mkdir(f.path("away"), 0o700))
	f.rename("a.log", "away/a.log")
	f.expect("")
	f.rename("away/a.log", "a.log")
	f.append("a.log", "4\n")
	f.expect("4")
	if f.details["lost"] != "" || len(f.offsets) != 1 {
		t.Errorf("%q with offsets %s", f.details["lost"], f.offsets)
	}
	f.stop()
	f.must(os.Truncate(f.path("a.log"), 0)) // other content under the same inode
	f.append("a.log", "5\n6\n7\n")
	f.expect("5 6 7")
	if !strings.Contains(f.details["lost"], "after its byte 4") {
		t.Errorf("the status has %q", f.details)
	}
}

func TestPatternsAndLinks(t *testing.T) {
	f := follow(t, "*.txt", "finish.idle.ms=1s")
	f.clock = time.Now().Add(-time.Hour)
	f.append("b.txt", "same\nb")
	f.append("a.txt", "same\nb")
	f.append(".hidden.txt", "hidden\n")
	f.must(os.Mkdir(f.path("folder.txt"), 0o700))
	f.expect("same b same b")
	f.must(os.Symlink(f.path("a.txt"), f.path("link.txt")))
	f.rename("b.txt", "c.txt")
	f.expect("")

	outside := newFolder(t)
	outside.append("secret", "secret\n")
	f.must(os.Symlink(outside.path("secret"), f.path("out.txt")))
	if err := checkPattern(f.task.Directories, f.path("out.txt")); err == nil || !strings.Contains(err.Error(), "--allow-dir") {
		t.Errorf("a link to the outside gives %v", err)
	}
}

func TestOperatorSetsPosition(t *testing.T) {
	f := follow(t, "a.log")
	f.append("a.log", "1\n2\n3\n")
	f.expect("1 2 3")
	name := f.path("a.log")
	edited := bytes.Replace(f.offsets[name], []byte(`"position":6`), []byte(`"position":2`), 1)
	for _, offset := range [][]byte{edited, fmt.Appendf(nil, `{"partition":{"filename":%q},"offset":{"position":2}}`, name)} {
		f.stop()
		f.offsets[name] = offset
		f.expect("2 3")
	}
	for _, position := range []any{json.Number("-1"), json.Number("1.5"), "0", nil} {
		if checkOffset(connect.Offset{Partition: connect.Fields{"filename": "a"}, Position: connect.Fields{"position": position}}) == nil {
			t.Errorf("%#v is accepted", position)
		}
	}
}
