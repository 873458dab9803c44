package index

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

// unreliableFS cannot write files of subjects while it is full, and counts the open ones.
type unreliableFS struct {
	vfs.FS
	full bool
	// openErr is the error of the next Open.
	openErr error
	open    int
}

type countedFile struct {
	vfs.File
	fs *unreliableFS
}

func (f countedFile) WriteAt(b []byte, at int64) (int, error) {
	if f.fs.full && strings.Contains(f.Path(), sortedPrefix) {
		return 0, vfs.ErrDiskFull
	}
	return f.File.WriteAt(b, at)
}

func (f countedFile) Close() error {
	f.fs.open--
	return f.File.Close()
}

func (u *unreliableFS) count(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	u.open++
	return countedFile{f, u}, nil
}

func (u *unreliableFS) Open(path string) (vfs.File, error) {
	if err := u.openErr; err != nil {
		u.openErr = nil
		return nil, err
	}
	return u.count(u.FS.Open(path))
}

func (u *unreliableFS) Create(path string) (vfs.File, error) { return u.count(u.FS.Create(path)) }

func spillingFiles(t *testing.T, subjectBytes int) (Files, *unreliableFS) {
	disk := &unreliableFS{FS: vfs.Memory(vfs.MemoryOptions{})}
	if err := disk.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	return Files{FS: disk, Dir: "d", Prefix: "1", BlockSize: 500, SubjectBytes: subjectBytes}, disk
}

// checkNoGarbage compares the files of subjects in the directory with those in use.
func checkNoGarbage(t *testing.T, all *subjects) {
	t.Helper()
	found, err := all.spills.files.FS.List("d")
	found = slices.DeleteFunc(found, func(name string) bool { return !strings.HasPrefix(name, sortedPrefix) })
	if err != nil || len(found) != len(all.sorted) {
		t.Errorf("%d files are in use, and the directory has %v: %v", len(all.sorted), found, err)
	}
}

// Subjects change while they are written, the disk is full at times, and all of them are removed.
func TestSubjectsAnswerLikeAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	files, disk := spillingFiles(t, 10_000)
	all, want := (&spills{files: &files}).newSet(files.Prefix, files.SubjectBytes), map[string]Subject{}
	names := []string{"", "1", "1" + otherPrefix, otherPrefix, strings.Repeat("long", textChunkSize)}
	for n := range 3000 {
		names = append(names, fmt.Sprint(n, strings.Repeat("x", n%40)), fmt.Sprint("1 same head ", n%100))
	}
	set := func(name string, s Subject) {
		got, err := all.get(name)
		if got != want[name] || err != nil {
			t.Fatalf("%.20q: %+v, %v, want %+v", name, got, err, want[name])
		}
		all.set(name, s, got.Count > 0)
		want[name] = s
		if s.Count == 0 {
			delete(want, name)
		}
	}
	mostFiles := 0
	for round := range 150 {
		disk.full = random.IntN(5) == 0
		s := all.spills.begin()
		err := s.run()
		if err != nil && !disk.full {
			t.Fatalf("round %d: %v", round, err)
		}
		for range random.IntN(300) {
			set(names[random.IntN(len(names))], randomSubject(random))
			set(names[random.IntN(len(names))], Subject{})
		}
		if round%60 == 59 {
			for _, name := range names {
				set(name, Subject{})
			}
		}
		all.spills.end(s)
		mostFiles = max(mostFiles, len(all.sorted))
		got, visits := map[string]Subject{}, 0
		err = all.each(func(name string, s Subject) {
			got[name] = s
			visits++
		})
		if err != nil || !maps.Equal(got, want) || visits != len(want) || all.count != len(want) {
			t.Fatalf("round %d: %d subjects, %d visited, want %d: %v", round, all.count, visits, len(want), err)
		}
	}
	if mostFiles < 2 || mostFiles > 5 {
		t.Errorf("there were up to %d files", mostFiles)
	}
	all.closeFiles()
	if disk.open != 0 {
		t.Errorf("%d files are open", disk.open)
	}
}

// saveAll saves until nothing is left to do.
func saveAll(t testing.TB, x *Index) {
	for x.NeedsSaving() {
		s := x.Save(SaveOptions{Epoch: func(uint64) int32 { return 7 }})
		err := s.Run()
		x.Saved(s)
		if err != nil {
			t.Fatal(err)
		}
	}
}

// spilled returns an index with many more subjects than fit its limit.
func spilled(t *testing.T, files Files) *Index {
	x := New(1, files)
	for i := range uint64(10_001) {
		x.Add(i+1, fmt.Sprint("1.", i), 5, 1, Note{})
		saveAll(t, x)
		if bytes := x.subjects.recent.bytes(); bytes > files.SubjectBytes {
			t.Fatalf("%d subjects take %d bytes", i, bytes)
		}
	}
	return x
}

func TestSubjectsStayWithinTheirLimit(t *testing.T) {
	files, _ := spillingFiles(t, 20_000)
	checkNoGarbage(t, spilled(t, files).subjects)

	files.Instance++
	x, _, err := Open(files, options(7))
	if err != nil || x.State().Subjects != 10_000 || x.Last("1.77") != 78 {
		t.Fatalf("opened again: %+v, %v", x.State(), err)
	}
	if all := x.subjects; all.recent.bytes() > files.SubjectBytes || all.frozen != nil {
		t.Errorf("opened again, the subjects take %d bytes", all.recent.bytes())
	}
	saveAll(t, x)
	checkNoGarbage(t, x.subjects)

	x.RemoveAll(func(Message) {})
	saveAll(t, x)
	checkNoGarbage(t, x.subjects)
	if x.subjects.hasSpilled() {
		t.Error("an empty index has files of subjects")
	}
}

// Each start writes a file. Without a merge or a new block, those of earlier starts must go, too.
func TestStartsLeaveNoFilesOfSubjects(t *testing.T) {
	files, _ := spillingFiles(t, 200_000)
	spilled(t, files)
	files.Instance++
	x, _, err := Open(files, options(7))
	if err != nil || len(x.subjects.sorted) != 1 {
		t.Fatalf("%+v, %v", x, err)
	}
	saveAll(t, x)
	checkNoGarbage(t, x.subjects)
}

func TestIndexOpensOnAFullDisk(t *testing.T) {
	files, disk := spillingFiles(t, 20_000)
	spilled(t, files)
	files.Instance++
	disk.full = true
	x, _, err := Open(files, options(7))
	if err != nil || x.State().Subjects != 10_000 || x.Last("1.77") != 78 {
		t.Fatalf("%+v, %v", x.State(), err)
	}
	disk.full = false
	saveAll(t, x)
	checkNoGarbage(t, x.subjects)
	if x.subjects.recent.bytes() > files.SubjectBytes {
		t.Errorf("with room again, the subjects take %d bytes", x.subjects.recent.bytes())
	}
}

// A failed file of subjects takes no space, and keeps no block in memory.
func TestBlocksAreSavedWithoutRoomForSubjects(t *testing.T) {
	files, disk := spillingFiles(t, 100)
	disk.full = true
	x := New(1, files)
	for i := range uint64(501) {
		x.Add(i+1, fmt.Sprint("1.", i), 5, 1, Note{})
	}
	s := x.Save(SaveOptions{Epoch: epochOf})
	err := s.Run()
	x.Saved(s)
	if !errors.Is(err, vfs.ErrDiskFull) || !x.blocks[0].saved || !x.NeedsSaving() || x.Last("1.77") != 78 {
		t.Errorf("%v; the block is saved: %v", err, x.blocks[0].saved)
	}
	checkNoGarbage(t, x.subjects)
}

// A damaged file gives no wrong answer. It ends the index, and the blocks make another.
func TestDamagedSubjectsAreCountedAgain(t *testing.T) {
	files, disk := spillingFiles(t, 20_000)
	x := spilled(t, files)
	f, err := disk.FS.Open(x.subjects.sorted[0].path())
	if err == nil {
		_, err = f.WriteAt([]byte{0xee}, 5)
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, use := range map[string]func(){"one": func() { x.Last("1.0") }, "all": func() { x.Last("1.*") }} {
		func() {
			defer func() {
				if err, _ := recover().(error); !errors.Is(err, errDamaged) || disk.open != 0 {
					t.Errorf("%s: %v, and %d files are open", name, err, disk.open)
				}
			}()
			use()
		}()
	}
	files.Instance++
	x, _, err = Open(files, options(7))
	if err != nil || x.Last("1.0") != 1 {
		t.Errorf("opened again: %v", err)
	}
}

// Without the saved index, the stream would read its whole log.
func TestAShortageDiscardsNoIndex(t *testing.T) {
	for cause, kept := range map[error]bool{vfs.ErrExhausted: true, errDamaged: false} {
		files, disk := spillingFiles(t, 20_000)
		x := spilled(t, files)
		disk.openErr = cause
		func() {
			defer func() { _ = recover() }()
			x.Get(1)
		}()
		files.Instance++
		if x, _, err := Open(files, options(7)); (x != nil) != kept || err != nil || disk.openErr != nil {
			t.Errorf("after %v the index is kept: %v, %v", cause, x != nil, err)
		}
	}
}

// BenchmarkSubjects adds two million subjects, and then has each get another message.
func BenchmarkSubjects(b *testing.B) {
	names := make([]string, 1<<21)
	for i := range names {
		names[i] = fmt.Sprintf("$KV.bucket.key%d", i)
	}
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	for _, limit := range []int{1 << 30, 16 << 20} {
		b.Run(fmt.Sprint(limit>>20, "MiB"), func(b *testing.B) {
			for b.Loop() {
				disk, err := vfs.OS(b.TempDir())
				if err == nil {
					err = disk.MkdirAll("d")
				}
				if err != nil {
					b.Fatal(err)
				}
				x := New(1, Files{FS: disk, Dir: "d", Prefix: "$KV.bucket.", SubjectBytes: limit})
				for i := range 2 * len(names) {
					x.Add(uint64(i+1), names[i%len(names)], 100, 1, Note{})
					saveAll(b, x)
				}
				x.CloseFiles()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(2*len(names)), "ns/message")
		})
	}
}

// Each watcher of a bucket asks for this count, and reading a million keys takes a second.
func TestAllKeysAreCountedWithoutTheirFiles(t *testing.T) {
	files, disk := spillingFiles(t, 20_000)
	files.Prefix = "1."
	x, all := spilled(t, files), []string{"1.>"}
	x.Add(20_000, "2.stray", 5, 1, Note{})
	if got := x.Count(0, all); got != 10_001 {
		t.Errorf("beside another subject there are %d", got)
	}
	x.Remove(20_000)
	x.CloseFiles()
	if err := disk.RemoveAll("d"); err != nil {
		t.Fatal(err)
	}
	if got := x.Count(0, all); got != 10_001 {
		t.Errorf("there are %d", got)
	}
}
