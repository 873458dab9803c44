package task

import (
	"fmt"

	"github.com/troupe-broker/troupe/internal/client/bounded"
	"github.com/troupe-broker/troupe/internal/format/text"
)

const (
	// unflushedBytesMax forces a flush, since records are kept for dead letters until then.
	unflushedBytesMax = 32 << 20
	memoryDetail      = "waiting for memory"
)

// mustFlush reports whether the sink has read too much since the last flush.
func (s *sinkRun) mustFlush() bool {
	keepsTooMuch := s.originals != nil && int64(s.unflushedBytes) >= s.poller.Part()/2
	return keepsTooMuch || s.unflushedBytes >= unflushedBytesMax
}

// noteMemory tells the consumer what the task keeps, and shows a long wait for memory.
func (s *sinkRun) noteMemory() {
	kept := 0
	if s.originals != nil {
		kept = s.unflushedBytes
	}
	for _, m := range s.merges.byTopic {
		for _, q := range m.queues {
			kept += q.bytes
		}
	}
	s.poller.Keep(int64(kept))
	if waits := s.poller.Waited() >= stallTime; waits != s.waitsForMemory {
		s.waitsForMemory = waits
		detail := ""
		if use := bounded.Use(); waits && len(use.Holders) > 0 {
			detail = fmt.Sprintf("the worker has %s for fetched records, and %s holds %s",
				text.Bytes(use.BytesMax), use.Holders[0].Name, text.Bytes(use.Holders[0].Bytes))
		}
		s.report.setDetail(memoryDetail, detail)
	}
}
