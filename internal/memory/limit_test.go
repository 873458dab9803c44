package memory

import (
	"math"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"
)

func TestTheLimitFollowsTheRuntime(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	if got := Limit(); got != Available()/4*3 {
		t.Errorf("without a limit of the runtime it is %d of %d", got, Available())
	}
	SetLimit(5 << 30)
	t.Setenv("GOMEMLIMIT", "5GiB")
	SetLimit(1 << 30)
	if got := Limit(); got != 5<<30 {
		t.Errorf("it is %d", got)
	}
}

func TestAFullHeapIsNoticedAndForgotten(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(32 << 20))
	await := func(want bool) {
		t.Helper()
		for deadline := time.Now().Add(20 * time.Second); IsExceeded() != want; runtime.GC() {
			if time.Now().After(deadline) {
				t.Fatalf("with %d live bytes it never becomes %v", Live(), want)
			}
		}
	}
	await(false)
	held := make([]byte, 33<<20)
	await(true)
	runtime.KeepAlive(held)
	await(false)
}

func TestTooLittleMemoryIsNamed(t *testing.T) {
	if got := shortfall("a node", 128<<20, 64<<20); !strings.Contains(got, "needs at least 128") {
		t.Errorf("the warning is %q", got)
	}
	if got := shortfall("a node", 128<<20, 128<<20); got != "" {
		t.Errorf("enough memory gets the warning %q", got)
	}
}
