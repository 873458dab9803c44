package index

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

func randomSubject(random *rand.Rand) Subject {
	s := oneMessage(1+random.Uint64N(1<<40), random.Uint32())
	if random.IntN(3) == 0 {
		s.Count = 2 + random.Uint64N(5)
		s.first = -5
		s.firstSize = unknownSize
	}
	return s
}

// The table answers like a map, and texts that are gone leave no memory behind.
func TestTableAnswersLikeAMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	table, want := newTable(), map[string]Subject{}
	name := func(n int) string { return fmt.Sprint(n, strings.Repeat("x", n%400)) }
	put := func(text string) {
		s := randomSubject(random)
		table.set(text, s)
		want[text] = s
	}
	put(strings.Repeat("long", textChunkSize))
	put("")
	for round := range 12 {
		// Some subjects stay, and many come and go.
		for range 10_000 {
			text := name(round*1000 + random.IntN(3000))
			if random.IntN(4) > 0 {
				put(text)
			} else {
				table.remove(text)
				delete(want, text)
			}
		}
		for text := range want {
			if random.IntN(10) > 0 {
				table.remove(text)
				delete(want, text)
			}
		}
		got := map[string]Subject{}
		table.each(func(text string, s Subject) { got[text] = s })
		if !maps.Equal(got, want) || table.count != len(want) {
			t.Fatalf("round %d: the table has %d subjects, the map %d", round, len(got), len(want))
		}
		bytes, needed := 0, 0
		for text, s := range want {
			needed += textBytes(text)
			if got, _ := table.get(text); got != s {
				t.Fatalf("%.20s: %+v, want %+v", text, got, s)
			}
		}
		for _, c := range table.texts.chunks {
			bytes += len(c.bytes)
		}
		if bytes > 2*needed+2*textChunkSize || table.textBytes != needed {
			t.Fatalf("round %d: %d bytes of texts take %d", round, needed, bytes)
		}
	}
	for text := range want {
		table.remove(text)
	}
	if table.count != 0 || table.rows.count > pieceSize {
		t.Errorf("an empty table has %d rows", table.rows.count)
	}
}
