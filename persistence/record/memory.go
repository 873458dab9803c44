package record

import "github.com/troupe-broker/troupe/internal/memory/shares"

// decoderMemory limits the memory of all decoders in the process. Its holders only compute, and
// wait for nobody.
var decoderMemory = shares.NewBudget(64 << 20)

// LimitMemory limits the memory in bytes that decompression may use at a time in this process, and
// also that for whole records (see AcquireMemory). One stored batch can always be read, whatever
// its codec needs.
func LimitMemory(bytes int64) {
	decoderMemory.Resize(bytes)
	recordMemory.Resize(bytes)
}

// acquire waits for its turn at a budget. A caller that needs nothing may be an actor, and never
// waits.
func acquire(b *shares.Budget, bytes int64) {
	if bytes == 0 || b.TryAcquire(bytes) {
		return
	}
	granted := make(chan struct{})
	b.Await(bytes, func() { close(granted) })
	<-granted
}
