package index

import (
	"errors"
	"testing"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

func sameEpoch(uint64) int32 { return 3 }

// tieredIndex returns a saved index with the messages from 1 to last.
func tieredIndex(t *testing.T, last uint64) (*Index, Files) {
	files := Files{FS: vfs.Memory(vfs.MemoryOptions{}), Dir: "d", BlockSize: 10}
	if err := files.FS.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	x := New(1, files)
	for sequence := uint64(1); sequence <= last; sequence++ {
		x.Add(sequence, "a", 1, int64(sequence), Note{})
	}
	saveTiered(t, x)
	return x, files
}

func saveTiered(t *testing.T, x *Index) {
	x.FinishUpTo(x.NextSequence() - 1)
	if !x.NeedsSaving() {
		t.Fatal("there is nothing to save")
	}
	s := x.Save(SaveOptions{Epoch: sameEpoch, Tiered: true})
	if err := s.Run(); err != nil {
		t.Fatal(err)
	}
	x.Saved(s)
}

func wantSaved(t *testing.T, files Files, epoch func(uint64) int32, messages, last uint64) {
	t.Helper()
	x, _, err := Open(files, OpenOptions{Epoch: epoch})
	if err != nil || x == nil {
		t.Fatal(x, err)
	}
	if s := x.State(); s.Messages != messages || s.Last != last {
		t.Errorf("%+v, want %d messages up to %d", s, messages, last)
	}
}

// Records without a message are not read again, unless the log has others by now.
func TestTieredIndexEndsAfterRemovedMessages(t *testing.T) {
	x, files := tieredIndex(t, 25)
	for sequence := uint64(11); sequence <= 25; sequence++ {
		x.Remove(sequence)
	}
	x.Skip(30)
	saveTiered(t, x)
	wantSaved(t, files, sameEpoch, 10, 29)
	wantSaved(t, files, func(sequence uint64) int32 { return 3 + int32(sequence/20) }, 10, 10)
	x.RemoveAll(func(Message) {})
	saveTiered(t, x)
	wantSaved(t, files, sameEpoch, 0, 29)
}

// copyParts copies so many small parts at most.
func copyParts(k *Copy, from Files, parts int) (last uint64, err error) {
	for ; parts > 0 && last == 0 && err == nil; parts-- {
		file, position := k.Wanted()
		data, more, failed := from.ReadPart(file, position, 100)
		if failed != nil {
			return 0, failed
		}
		last, err = k.Add(data, more)
	}
	return last, err
}

func TestCopyReplacesAnIndexOnlyWhenComplete(t *testing.T) {
	source, from := tieredIndex(t, 95)
	_, to := tieredIndex(t, 15)
	if _, err := copyParts(NewCopy(to, 96), from, 1000); !errors.Is(err, ErrBehind) {
		t.Fatal(err)
	}
	k := NewCopy(to, 95)
	for len(k.copied) < 3 {
		if last, err := copyParts(k, from, 1); last != 0 || err != nil {
			t.Fatal(last, err)
		}
	}
	wantSaved(t, to, sameEpoch, 15, 15)
	for sequence := uint64(41); sequence <= 50; sequence++ {
		source.Remove(sequence)
	}
	saveTiered(t, source)
	if _, err := copyParts(k, from, 1000); err == nil {
		t.Fatal("a deleted file was copied")
	}
	k.Restart()
	if last, err := copyParts(k, from, 1000); last != 95 || err != nil {
		t.Fatal(last, err)
	}
	wantSaved(t, to, sameEpoch, 85, 95)
}
