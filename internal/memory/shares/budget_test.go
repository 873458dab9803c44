package shares

import (
	"math/rand/v2"
	"sync"
	"testing"
)

func TestNobodyOvertakesAWaiter(t *testing.T) {
	b, served := NewBudget(100), ""
	await := func(name string, bytes int64) *Waiter {
		if b.TryAcquire(bytes) {
			t.Fatalf("%s does not wait", name)
		}
		return b.Await(bytes, func() { served += name })
	}
	expect := func(want string, bytes int64) {
		t.Helper()
		if served != want || b.Bytes() != bytes {
			t.Fatalf("%q are served and %d bytes held, want %q and %d", served, b.Bytes(), want, bytes)
		}
	}
	b.Add(10)
	large := await("a", 500)
	await("b", 60)
	leaving := await("c", 60)
	await("d", 1)
	await("e", 100)
	expect("", 10)
	b.Release(10)
	expect("a", 500)
	b.Cancel(large)
	expect("ab", 60)
	b.Cancel(leaving)
	expect("abd", 61)
	b.Resize(200)
	expect("abde", 161)
	if u := b.Use(Rewrites); u.Waits != 5 || b.HasWaiters() {
		t.Errorf("it reports %+v", u)
	}
}

func TestABudgetIsBoundedAndNeverStuck(t *testing.T) {
	b := NewBudget(100)
	var all sync.WaitGroup
	for seed := range uint64(16) {
		all.Go(func() {
			r := rand.New(rand.NewPCG(seed, 1))
			for range 1000 {
				bytes := 1 + r.Int64N(120)
				if !b.TryAcquire(bytes) {
					granted := make(chan struct{})
					w := b.Await(bytes, func() { close(granted) })
					if r.IntN(4) == 0 {
						b.Cancel(w)
						continue
					}
					<-granted
				}
				if held := b.Bytes(); held > max(bytes, 100) {
					t.Errorf("%d bytes are held, %d of them here", held, bytes)
				}
				b.Release(bytes)
			}
		})
	}
	all.Wait()
	if b.Bytes() != 0 || b.HasWaiters() {
		t.Errorf("at the end: %+v", b.Use(Rewrites))
	}
}
