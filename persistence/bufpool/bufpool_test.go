package bufpool

import (
	"runtime/debug"
	"testing"
)

func TestSizeClassesWasteLittle(t *testing.T) {
	for size := 1; size < 20<<20; size += 1 + size/7 {
		_, bytes := classOf(size)
		if bytes < size || size > 4096 && bytes > size+size/4+1 {
			t.Errorf("%d bytes get a buffer of %d", size, bytes)
		}
	}
}

// Get returns only buffers that Put has accepted: not one without memory, nor one that is too
// large.
func TestPutIgnoresOtherBuffers(t *testing.T) {
	Put(nil)
	Put(make([]byte, 5000))
	Put(make([]byte, 20<<20))
	for range 3 {
		if b := Get(5000); len(b) != 0 || cap(b) != 5120 {
			t.Errorf("5000 bytes get %d of %d", len(b), cap(b))
		}
	}
}

// Large buffers can serve requests for similar sizes, small ones cannot.
func TestALargeBufferServesASmallerRequest(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // which would free unused buffers
	served := func(have, size int) (n int) {
		for range 100 { // sync.Pool drops some under the race detector
			Put(make([]byte, have))
			if cap(Get(size)) == have {
				n++
			}
		}
		return n
	}
	if served(384<<10, 320<<10) == 0 {
		t.Error("320 KiB never get a buffer of 384 KiB")
	}
	if served(6<<10, 5<<10) > 0 {
		t.Error("5 KiB get a buffer of 6 KiB")
	}
}
