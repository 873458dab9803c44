package bufpool

import (
	"runtime"
	"runtime/debug"
	"testing"
	"time"
	"weak"
)

func TestAHugeRequestGetsTheSmallestBufferThatFits(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	for i := range hugePools {
		for hugePools[i].Get() != nil {
		}
	}
	for _, mib := range []int{5, 3, 4, 1} {
		Put(make([]byte, mib<<20))
	}
	for _, mib := range []int{3, 4, 2} { // the last is new, because 5 MiB are too much
		if got := cap(Get(2 << 20)); got != mib<<20 {
			t.Errorf("2 MiB get a buffer of %d bytes, want %d MiB", got, mib)
		}
	}
}

func TestUnusedHugeBuffersAreCollected(t *testing.T) {
	b := make([]byte, 1<<20)
	memory := weak.Make(&b[0])
	Put(b)
	for end := time.Now().Add(10 * time.Second); memory.Value() != nil; runtime.GC() {
		if time.Now().After(end) {
			t.Fatal("the pool keeps a buffer that nobody uses")
		}
	}
}

func TestHugeBuffersInUseSurviveCollections(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var p hugePool
	p.Put("idle")
	p.Put("used")
	for range 3 {
		p.age()
		p.Put(p.Get())
	}
	if first, second := p.Get(), p.Get(); first != "used" || second != nil {
		t.Errorf("the pool has %v and %v", first, second)
	}
}
