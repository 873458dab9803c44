package index

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/troupe-broker/troupe/persistence/subject"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

// model is a stream as a plain list.
type model struct {
	subjects map[uint64]string
	next     uint64
	// added is every message that was ever added, as the log has them.
	added map[uint64]string
}

func (m *model) of(filters []string) []uint64 {
	var all []uint64
	for _, sequence := range slices.Sorted(maps.Keys(m.subjects)) {
		if subject.MatchesAny(m.subjects[sequence], filters) {
			all = append(all, sequence)
		}
	}
	return all
}

func sizeOf(sequence uint64) int { return 10 + int(sequence%7) }

func noteOf(sequence uint64) Note {
	if sequence%3 != 0 {
		return Note{}
	}
	return Note{Marker: sequence%2 == 0, Expires: int64(sequence)}
}

// The index answers as a plain list of messages does, whatever is added, removed, saved and opened
// again.
func TestIndexAnswersLikeAList(t *testing.T) {
	subjects := []string{"a", "a.b", "a.c", "b.c"}
	filters := [][]string{nil, {"a"}, {"a.*"}, {"*.c", "a"}, {"x"}, {"b.c"}}
	rapid.Check(t, func(t *rapid.T) {
		files := Files{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: "d", Prefix: "a.", BlockSize: rapid.SampledFrom([]int{1, 3, 70}).Draw(t, "block size"),
			SubjectBytes: rapid.SampledFrom([]int{0, 1, 70}).Draw(t, "subject bytes"), History: rapid.SampledFrom([]int{0, 1, 3, 100}).Draw(t, "history")}
		if err := files.FS.MkdirAll("d"); err != nil {
			t.Fatal(err)
		}
		m := model{subjects: map[uint64]string{}, next: rapid.SampledFrom([]uint64{1, 1000}).Draw(t, "first"), added: map[uint64]string{}}
		x := New(m.next, files)
		for range rapid.IntRange(1, 80).Draw(t, "steps") {
			x = m.step(t, x, files, subjects)
			from := rapid.Uint64Range(0, m.next+1).Draw(t, "from")
			for _, f := range filters {
				m.compare(t, x, f, from)
			}
			m.compareTotals(t, x)
			m.compareSequences(t, x, from, from+rapid.Uint64Max(100).Draw(t, "length"))
		}
	})
}

func (m *model) compareSequences(t *rapid.T, x *Index, from, to uint64) {
	want := slices.DeleteFunc(m.of(nil), func(sequence uint64) bool { return sequence < from || sequence >= to })
	if got := slices.Collect(x.Sequences(from, to)); !slices.Equal(got, want) {
		t.Fatalf("from %d to %d: %v, want %v", from, to, got, want)
	}
	for sequence := range x.Removed(from) {
		if sequence < from || m.added[sequence] == "" || m.subjects[sequence] != "" {
			t.Fatalf("from %d on, %d counts as removed", from, sequence)
		}
	}
}

// A full history drops its oldest message without reading a block, also after a start and with
// subjects in files.
func TestFullHistoriesReadNoBlocks(t *testing.T) {
	const keys, kept = 50, 3
	files := Files{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: "d", BlockSize: 16, History: kept, SubjectBytes: 1000}
	if err := files.FS.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	x := New(1, files)
	for round := range 2 * kept {
		for key := range keys {
			name := fmt.Sprint("k", key)
			added := x.Add(x.NextSequence(), name, 1, 0, Note{})
			if round < kept {
				continue
			}
			loads := x.loads
			if first := x.RemoveFirst(name); first.Sequence != added.Sequence-keys*kept || x.loads != loads {
				t.Fatalf("%d has replaced %d, and %d blocks were needed", added.Sequence, first.Sequence, x.loads-loads)
			}
		}
		x.finishBlock()
		s := x.Save(SaveOptions{Epoch: epochOf})
		err := s.Run()
		x.Saved(s)
		if round == kept {
			files.Instance++
			x, _, err = Open(files, OpenOptions{Epoch: epochOf})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Removed messages are skipped a word of bits at a time.
func TestNextSkipsRemovedMessages(t *testing.T) {
	const count = 200
	for _, kept := range []uint64{1, 63, 64, 65, 128, 129, count} {
		x := New(1, Files{})
		for sequence := uint64(1); sequence <= count; sequence++ {
			x.Add(sequence, "a", 1, 0, Note{})
			if sequence != kept {
				x.Remove(sequence)
			}
		}
		if got := slices.Collect(x.Sequences(0, count+1)); !slices.Equal(got, []uint64{kept}) || len(slices.Collect(x.Removed(0))) != count-1 {
			t.Errorf("%v are left, want %d", got, kept)
		}
	}
}

func (m *model) step(t *rapid.T, x *Index, files Files, subjects []string) *Index {
	exists := slices.Sorted(maps.Keys(m.subjects))
	switch step := rapid.IntRange(0, 10).Draw(t, "step"); {
	case step < 4:
		m.next += rapid.SampledFrom([]uint64{0, 0, 0, 1, 700}).Draw(t, "gap")
		name := rapid.SampledFrom(subjects).Draw(t, "subject")
		x.Add(m.next, name, sizeOf(m.next), int64(m.next), noteOf(m.next))
		m.subjects[m.next] = name
		m.added[m.next] = name
		m.next++
	case step < 6 && len(exists) > 0:
		sequence := rapid.SampledFrom(exists).Draw(t, "removed")
		if one, ok := x.Remove(sequence); !ok || one.Sequence != sequence || int(one.Size) != sizeOf(sequence) {
			t.Fatalf("%d was removed as %+v, %v", sequence, one, ok)
		}
		delete(m.subjects, sequence)
	case step == 6 && len(exists) > 0:
		name := m.subjects[rapid.SampledFrom(exists).Draw(t, "message of the subject")]
		first := m.of([]string{name})[0]
		if one := x.RemoveFirst(name); one.Sequence != first || int(one.Size) != sizeOf(first) {
			t.Fatalf("the first of %s is %+v, want %d", name, one, first)
		}
		delete(m.subjects, first)
	case step == 7 && rapid.Bool().Draw(t, "another history"):
		x.SetHistory(rapid.IntRange(0, 4).Draw(t, "history"))
	case step == 7, step == 8:
		save(t, x, nil)
	case step == 9:
		return m.reopen(t, x, files)
	case step == 10 && rapid.IntRange(0, 3).Draw(t, "remove all") == 0:
		var removed []Message
		x.RemoveAll(func(m Message) { removed = append(removed, m) })
		if !slices.EqualFunc(removed, exists, func(one Message, sequence uint64) bool { return one.Sequence == sequence }) {
			t.Fatalf("%v were removed, want %v", removed, exists)
		}
		clear(m.subjects)
	}
	return x
}

func save(t *rapid.T, x *Index, unsure SequenceSet) {
	extra := func(w io.Writer) error {
		_, err := io.WriteString(w, "extra")
		return err
	}
	s := x.Save(SaveOptions{Extra: extra, Epoch: epochOf, Unsure: unsure})
	err := s.Run()
	x.Saved(s)
	if err != nil {
		t.Fatal(err)
	}
}

func epochOf(sequence uint64) int32 { return int32(sequence / 100) }

// reopen opens the saved index, and adds what it does not have from the log. Some of the removed
// messages are unsure: they exist again after that.
func (m *model) reopen(t *rapid.T, x *Index, files Files) *Index {
	unsure := SequenceSet{}
	for sequence := range m.added {
		if b, i := x.entryOf(sequence); b != nil && b.isRemoved(i) && sequence%5 == 0 {
			unsure.Add(sequence)
		}
	}
	save(t, x, unsure)
	notes := map[uint64]Note{}
	files.Instance = x.files.Instance + 1
	opened, extra, err := Open(files, OpenOptions{Epoch: epochOf, Note: func(sequence uint64, n Note) { notes[sequence] = n }})
	if err != nil {
		t.Fatal(err)
	}
	if opened == nil {
		opened = New(1, files)
	} else if string(extra) != "extra" {
		t.Fatalf("extra is %q", extra)
	}
	for sequence := range unsure.All() {
		m.subjects[sequence] = m.added[sequence]
	}
	for sequence, n := range notes {
		if m.subjects[sequence] == "" || n != noteOf(sequence) {
			t.Fatalf("%d has the note %+v", sequence, n)
		}
	}
	for _, sequence := range m.of(nil) {
		if sequence >= opened.NextSequence() {
			opened.Add(sequence, m.subjects[sequence], sizeOf(sequence), int64(sequence), noteOf(sequence))
		} else if notes[sequence] != noteOf(sequence) {
			t.Fatalf("the note of %d is lost", sequence)
		}
	}
	opened.Skip(m.next)
	return opened
}

func (m *model) compare(t *rapid.T, x *Index, filters []string, from uint64) {
	want := m.of(filters)
	want = slices.DeleteFunc(want, func(sequence uint64) bool { return sequence < from })
	var got []uint64
	for at := from; ; {
		one, ok := x.Next(at, filters)
		if !ok {
			break
		}
		got = append(got, one.Sequence)
		at = one.Sequence + 1
	}
	if fmt.Sprint(got) != fmt.Sprint(want) || x.Count(from, filters) != uint64(len(want)) {
		t.Fatalf("%v from %d: %d are %v, want %v", filters, from, x.Count(from, filters), got, want)
	}
	found, last := map[string]uint64{}, map[string]uint64{}
	x.Subjects(filters, func(name string, s Subject) {
		found[name] = s.Last
		if s.Count != uint64(len(m.of([]string{name}))) || x.Subject(name) != s {
			t.Fatalf("%s has %d messages", name, s.Count)
		}
	})
	for _, sequence := range m.of(filters) {
		last[m.subjects[sequence]] = sequence
	}
	if !maps.Equal(found, last) {
		t.Fatalf("%v: subjects %v, want %v", filters, found, last)
	}
}

func (m *model) compareTotals(t *rapid.T, x *Index) {
	bytes, all := 0, m.of(nil)
	for _, sequence := range all {
		bytes += sizeOf(sequence)
		one, ok := x.Get(sequence)
		if !ok || one.Subject != m.subjects[sequence] || one.Time != int64(sequence) || !x.Has(sequence) {
			t.Fatalf("%d is %+v, %v", sequence, one, ok)
		}
		if at := x.AtTime(int64(sequence)); at != sequence {
			t.Fatalf("the first message at %d is %d", sequence, at)
		}
	}
	first := m.next
	if len(all) > 0 {
		first = all[0]
	}
	if s := x.State(); s.Messages != uint64(len(all)) || s.Bytes != uint64(bytes) || s.First != first || s.Last != m.next-1 ||
		s.Subjects != len(slices.Compact(slices.Sorted(maps.Values(m.subjects)))) {
		t.Fatalf("%+v, want %d messages of %d bytes from %d, next %d", s, len(all), bytes, first, m.next)
	}
}

// filled returns an index in which the first messages have been replaced.
func filled(t *testing.T, files Files) *Index {
	x := New(1, files)
	for i := range uint64(100) {
		x.Add(i+1, fmt.Sprint("k.", i%40), 5, int64(i), Note{})
	}
	for i := range 40 {
		x.RemoveFirst(fmt.Sprint("k.", i))
	}
	if !x.NeedsSaving() {
		t.Fatal("full blocks need no file")
	}
	return x
}

func options(epoch int32) OpenOptions {
	return OpenOptions{Epoch: func(uint64) int32 { return epoch }, Note: func(uint64, Note) {}}
}

// After a power cut at any moment, the index is the one before or after a save.
func TestCrashWhileSaving(t *testing.T) {
	disk := vfs.Memory(vfs.MemoryOptions{})
	files := Files{FS: disk, Dir: "d", BlockSize: 16}
	if err := disk.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	x := filled(t, files)
	epoch := func(uint64) int32 { return 7 }
	first := x.Save(SaveOptions{Epoch: epoch})
	err := first.Run()
	x.Saved(first)
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(40) {
		x.Add(101+i, fmt.Sprint("k.", i), 5, 200, Note{})
		x.RemoveFirst(fmt.Sprint("k.", i))
	}
	if err := x.Save(SaveOptions{Epoch: epoch}).Run(); err != nil {
		t.Fatal(err)
	}
	counts := map[uint64]int{}
	for seed := range uint64(50) {
		files.FS = disk.CrashClone(rand.New(rand.NewPCG(seed, 0)))
		opened, _, err := Open(files, options(7))
		if err != nil || opened == nil {
			t.Fatalf("seed %d: %v, %v", seed, opened, err)
		}
		counts[opened.NextSequence()]++
		for at := uint64(0); ; at++ {
			m, ok := opened.Next(at, nil) // reads every block
			if !ok {
				break
			}
			at = m.Sequence
		}
	}
	if len(counts) != 1 || counts[129] == 0 {
		t.Errorf("after a save that has ended, the index goes up to %v", counts)
	}
}

// An index of another history of the log, or one that is damaged, is not used.
func TestOpenRefuses(t *testing.T) {
	files := Files{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: "d", BlockSize: 16}
	if err := files.FS.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	if x, _, err := Open(files, options(7)); x != nil || err != nil {
		t.Fatalf("without files: %v, %v", x, err)
	}
	x := filled(t, files)
	if err := x.Save(SaveOptions{Epoch: func(sequence uint64) int32 { return int32(sequence / 50) }}).Run(); err != nil {
		t.Fatal(err)
	}
	if x, _, err := Open(files, options(7)); x != nil || err != nil {
		t.Fatalf("of other leader epochs: %v, %v", x, err)
	}
	half := options(0)
	half.Epoch = func(sequence uint64) int32 { return min(int32(sequence/50), 0) }
	if x, _, err := Open(files, half); err != nil || x == nil || x.NextSequence() != 49 {
		t.Fatalf("where the log has changed from 50 on: %+v, %v", x, err)
	}
	f, err := files.FS.Open(files.path(1))
	if err != nil {
		t.Fatal(err)
	}
	size, _ := f.Size()
	for at := range size {
		b := make([]byte, 1)
		f.ReadAt(b, at)
		b[0] ^= 1
		f.WriteAt(b, at)
		x, _, err := Open(files, half)
		b[0] ^= 1
		f.WriteAt(b, at)
		if err == nil || x != nil {
			t.Fatalf("byte %d is changed: %v, %v", at, x, err)
		}
		if !errors.Is(err, errDamaged) {
			t.Fatalf("byte %d is changed: %v", at, err)
		}
	}
}

func BenchmarkAdd(b *testing.B) {
	x := New(1, Files{})
	b.ReportAllocs()
	for i := range b.N {
		x.Add(uint64(i+1), "orders.eu", 100, 5, Note{})
	}
}
