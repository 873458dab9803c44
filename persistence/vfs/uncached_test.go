package vfs

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// Writes with and without the page cache can take turns in one file, aligned or not.
func TestUncachedWritesAreReadBack(t *testing.T) {
	forEachFS(t, func(t *testing.T, disk FS) {
		want, got := make([]byte, 10<<20), make([]byte, 10<<20)
		f := create(t, disk, "a", string(want))
		defer f.Close()
		random := rand.NewChaCha8([32]byte{})
		for _, w := range []struct{ at, size int }{{0, 0}, {4096, 4096}, {8192, 9 << 20}, {7, 8192}, {4096, 100}, {0, 4<<20 + 1}} {
			end := w.at + w.size
			_, _ = random.Read(want[w.at : end+10])
			_, err := f.WriteAt(want[end:end+10], int64(end))
			must(t, err)
			pieces := append(slices.Collect(slices.Chunk(want[w.at:end], 3001)), nil)
			if n, err := WriteUncached(f, pieces, int64(w.at)); n != w.size || err != nil {
				t.Fatalf("%+v: wrote %d bytes: %v", w, n, err)
			}
			must(t, f.Sync())
			if n, _ := f.ReadAt(got, 0); !bytes.Equal(got[:n], want) {
				t.Fatalf("%+v: the file has other bytes", w)
			}
		}
	})
}
