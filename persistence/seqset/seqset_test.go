package seqset

import (
	"testing"

	"pgregory.net/rapid"
)

func TestSequenceSet(t *testing.T) {
	sequence := rapid.OneOf(rapid.Uint64Max(200), rapid.Uint64Range(ChunkSequences-70, ChunkSequences+70), rapid.Uint64Max(1<<40))
	rapid.Check(t, func(t *rapid.T) {
		set, model := Set{}, map[uint64]bool{}
		for _, s := range rapid.SliceOf(sequence).Draw(t, "added") {
			if set.Add(s) == model[s] {
				t.Fatalf("%d was known: %v", s, model[s])
			}
			model[s] = true
		}
		from, to, end := sequence.Draw(t, "from"), sequence.Draw(t, "to"), sequence.Draw(t, "end")
		for key, chunk := range set {
			set[key] = DecodeChunk(chunk.Encode())
			set[key].Cut(key, end)
		}
		want := 0
		for s := range model {
			if set.Has(s) != (s < end) {
				t.Fatalf("after a cut at %d, the set has %d: %v", end, s, set.Has(s))
			}
			if from <= s && s < min(to, end) {
				want++
			}
		}
		if got := set.Count(from, to); got != want {
			t.Fatalf("%d sequences from %d to %d, want %d", got, from, to, want)
		}
	})
}
