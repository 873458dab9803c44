package snapshot

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestSaveFromStoresWhatLoadReads(t *testing.T) {
	files := vfs.Memory(vfs.MemoryOptions{})
	for _, size := range []int{0, bufferedMax, bufferedMax + 1, 3*bufferedMax + 5} {
		want := bytes.Repeat([]byte("1234567"), size/7+1)[:size]
		err := SaveFrom(files, "d/f", 3, func(w io.Writer) error {
			for part := range slices.Chunk(want, 1000) {
				if _, err := w.Write(part); err != nil {
					return err
				}
			}
			return nil
		})
		version, got, loadErr := Load(files, "d/f")
		if err != nil || loadErr != nil || version != 3 || !bytes.Equal(got, want) {
			t.Errorf("%d bytes return as %d of version %d: %v, %v", size, len(got), version, err, loadErr)
		}
	}
}

func TestABodyThatChangesLeavesTheOldFile(t *testing.T) {
	files, size := vfs.Memory(vfs.MemoryOptions{}), bufferedMax
	if err := Save(files, "d/f", 1, []byte("old")); err != nil {
		t.Fatal(err)
	}
	err := SaveFrom(files, "d/f", 2, func(w io.Writer) error {
		size++
		_, err := w.Write(make([]byte, size))
		return err
	})
	if _, got, _ := Load(files, "d/f"); err == nil || string(got) != "old" {
		t.Errorf("the error is %v, and the file has %d bytes", err, len(got))
	}
}
