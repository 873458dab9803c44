package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shortOfSessions returns a harness whose node can keep twelve of the twenty partitions of t.
func shortOfSessions(t *testing.T) (h *harness, sessions *Sessions, all []int32) {
	sessions = NewSessions(10)
	sessions.LimitMemory((12 - freePartitions) * fetchedPartitionBytes)
	h = newHarness(t, cluster(map[string]int{"t": 20}), func(o *Options) { o.Sessions = sessions })
	for i := range 20 {
		h.views[address("t", i)] = newLog()
		all = append(all, int32(i))
	}
	return h, sessions, all
}

func TestAFetchWithoutRoomKeepsNothingAndGetsItsRecords(t *testing.T) {
	h, sessions, all := shortOfSessions(t)
	q := inSession(fetchOf(0, 1, "t", all...), 0, 0)
	q.MaxWaitMillis = 1200
	h.ask(q, 12, 1)
	h.sleep(600 * time.Millisecond)
	h.silent()
	if use := sessions.Uses()[0]; use.Bytes != 0 || use.Waits == 0 || len(h.asks) != 0 {
		t.Errorf("while it waits: %+v, and %d watches", use, len(h.asks))
	}
	h.views[address("t", 17)] = newLog(2)
	h.sleep(rereadInterval)
	r := read(h, kmsg.NewPtrFetchResponse(), 12, 1)
	if ps := r.Topics[0].Partitions; r.SessionID != 0 || len(ps) != 20 || len(ps[17].RecordBatches) == 0 {
		t.Errorf("the response: %+v", r)
	}

	h.views[address("t", 17)] = newLog()
	h.ask(q, 12, 2)
	for range 11 {
		h.sleep(100 * time.Millisecond)
		h.silent()
	}
	h.sleep(100 * time.Millisecond)
	if r := read(h, kmsg.NewPtrFetchResponse(), 12, 2); len(r.Topics[0].Partitions) != 20 {
		t.Errorf("after max_wait: %+v", r)
	}
}

func TestASessionThatOutgrowsItsRoomEnds(t *testing.T) {
	h, sessions, all := shortOfSessions(t)
	id := h.begin(all[:12]...)
	if use := sessions.Uses()[0]; use.Bytes != use.BytesMax {
		t.Errorf("with a session: %+v", use)
	}
	r := call(h, inSession(fetchOf(0, 1, "t", 12), id, 1), kmsg.NewPtrFetchResponse(), 12)
	if use := sessions.Uses()[0]; r.ErrorCode != int16(fetchSessionIDNotFound) || use.Bytes != 0 {
		t.Errorf("with one more partition: error %d, %+v", r.ErrorCode, use)
	}
	h.begin(all[:12]...)
}
