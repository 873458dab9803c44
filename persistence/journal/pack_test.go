package journal

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/klauspost/compress/s2"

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
	if _, err := unpack(s2.Encode(nil, make([]byte, packedBytesMax+1))); err == nil {
		t.Error("it was decompressed")
	}
}

//lint:file-ignore SA1019 Only the encoder of S2 is deprecated, and its successor reads its blocks.
