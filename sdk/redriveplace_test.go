package sdk

import (
	"encoding/json"
	"math/rand/v2"
	"testing"

	"github.com/troupe-broker/troupe/internal/protocol"
)

func TestAPassOfAnEarlierReleaseKeepsItsMeaning(t *testing.T) {
	var place redrivePlace
	if err := json.Unmarshal([]byte(`[{"reason":"ZXhwaXJlZA==","end":9}]`), &place.passes); err != nil {
		t.Fatal(err)
	}
	if !place.covers(Letter{Reason: protocol.DeadExpired}) {
		t.Error("it lacks a letter with its reason")
	}
	if place.covers(Letter{Reason: protocol.DeadRejected, HandlerError: "card expired"}) {
		t.Error("it covers a letter by the handler's error")
	}
	if at := place.resumption(newLetterFilter(RedriveOptions{Reason: "expired"})); at != 0 {
		t.Errorf("the same text resumes at %d", at)
	}
}

func TestLeftLettersAreASet(t *testing.T) {
	var left leftLetters
	var want [40]bool
	chance := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		first, isLeft := chance.Int64N(35), chance.IntN(2) == 0
		span := letterSpan{first, first + 1 + chance.Int64N(4)}
		left.set(span, isLeft)
		for i := span.first; i < span.end; i++ {
			want[i] = isLeft
		}
		stored, err := decodeLeftLetters(left.encode())
		for i := range want {
			if err != nil || stored.has(int64(i)) != want[i] || len(stored) > len(want) {
				t.Fatalf("%v is wrong about %d: %v", stored, i, err)
			}
		}
	}
}

func TestAPlaceHasRoomForAThousandGaps(t *testing.T) {
	var place redrivePlace
	for i := range int64(1000) {
		place.left.set(letterSpan{100 * i, 100*i + 50}, true)
	}
	if size := len(place.metadata()); size > 4096 {
		t.Errorf("it has %d bytes", size)
	}
}
