package journal

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/minio/minlz"

	"github.com/troupe-broker/troupe/persistence/record"
	"github.com/troupe-broker/troupe/persistence/vfs"
)

func TestPackedBatchesAreReplayedAsTheyWere(t *testing.T) {
	random := entryOf(0, 1, 3000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random.Batch[record.HeaderSize:])
	record.Batch(random.Batch).UpdateChecksum()
	originals := []Entry{entryOf(0, 0, 3000), random, {Kind: MoveLogStart, Partition: partition(0)}, entryOf(0, 2, 500)}
	entries := slices.Clone(originals)
	files := vfs.Memory(vfs.MemoryOptions{})
	j, _ := mustOpen(t, files, Checkpoint{}, 1)
	if saved := j.Pack(entries); saved < 3000 || entries[1].isPacked {
		t.Fatalf("%d bytes are saved, and random bytes are packed: %v", saved, entries[1].isPacked)
	}
	mustWrite(t, j, entries...)
	_, found := mustOpen(t, files, Checkpoint{}, 2)
	loaded, err := LoadEntries(found[0].Entries)
	if err != nil || len(loaded) != len(originals) {
		t.Fatalf("%d entries: %v", len(loaded), err)
	}
	for i, e := range loaded {
		if !bytes.Equal(e.Batch, originals[i].Batch) {
			t.Errorf("entry %d has changed", i)
		}
	}
}

func TestAnOversizedBlockIsRefused(t *testing.T) {
	block := minlz.TryEncode(nil, make([]byte, packedBytesMax+1), minlz.LevelFastest)
	if _, err := unpack(block); block == nil || err == nil {
		t.Error("it was decompressed")
	}
}

func TestAHugeRoundIsPackedWithinBoundedMemory(t *testing.T) {
	const size = 256 << 10
	originals := make([]Entry, 4*blocksBytesMax/size)
	for i := range originals {
		originals[i] = entryOf(0, int64(i), size)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(originals[i].Batch[size/2:])
	}
	entries := slices.Clone(originals)
	j, _ := mustOpen(t, vfs.Memory(vfs.MemoryOptions{}), Checkpoint{}, 1)
	j.Pack(entries)
	if len(j.blocks) > blocksBytesMax || !entries[0].isPacked || entries[len(entries)-1].isPacked {
		t.Fatalf("%d bytes of blocks; the first batch is packed: %v", len(j.blocks), entries[0].isPacked)
	}
	for i, e := range entries {
		batch := []byte(e.Batch)
		if e.isPacked {
			batch, _ = unpack(batch)
		}
		if !bytes.Equal(batch, originals[i].Batch) {
			t.Errorf("entry %d has changed", i)
		}
	}
}
