package shares

import "testing"

// A client's limit is three quarters of its container. A share that is listed twice can be
// exceeded, or holds a batch both compressed and decompressed.
func TestTheSharesOfAClientFitItsLimit(t *testing.T) {
	for program, c := range map[string]struct {
		needs  int64
		shares []*Share
	}{
		"worker":  {WorkerNeeds, []*Share{Readers, Readers, TaskBuffers, ProduceBuffer}},
		"proxy":   {ProxyNeeds, []*Share{ProxyRequests, ProxyFetches, ProxyFetches}},
		"console": {ConsoleNeeds, []*Share{ConsoleFetches, ConsoleBatch, ConsoleBatch}},
	} {
		for _, container := range []int64{c.needs, 1024 * mib, 64 << 30} {
			var sum int64
			for _, s := range c.shares {
				sum += s.Of(container / 4 * 3)
			}
			if sum > container/4*3 {
				t.Errorf("a %s of %d MiB may hold %d MiB", program, container/mib, sum/mib)
			}
		}
	}
}
