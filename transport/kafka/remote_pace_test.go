package kafka

import (
	"testing"
	"time"
)

// turnLength is that of a block at the rate of busyPace.
const turnLength = 100 * time.Millisecond

// busyPace has a producer, and as many readers as are not paced.
func busyPace(t *testing.T) *RemotePace {
	p := NewRemotePace(10 * remoteAnswerBytes)
	p.noteProduce(noon)
	readers := make([]pacedReader, unpacedReadersMax)
	for i := range 100 {
		if got, ok := p.takeTurn(noon, &readers[i%len(readers)], true); !ok || got != (turn{}) {
			t.Fatalf("read %d of a few readers gets %+v", i, got)
		}
	}
	return p
}

func TestManyColdReadersGetTurnsInOrder(t *testing.T) {
	p := busyPace(t)
	for i := range time.Duration(1000) {
		if got, ok := p.takeTurn(noon, new(pacedReader), false); !ok || got.wait != i*turnLength {
			t.Fatalf("reader %d gets %+v", i, got)
		}
	}
	if _, ok := p.takeTurn(noon, new(pacedReader), true); ok {
		t.Error("a connection gets a second turn in a long round")
	}
	if got, _ := p.takeTurn(noon, &pacedReader{answerBytes: 1}, false); got.length != turnLength*pacedBytesMin/remoteAnswerBytes {
		t.Errorf("a reader of small answers gets %+v", got)
	}
	later := noon.Add(2 * paceWindow)
	if got, _ := p.takeTurn(later, new(pacedReader), false); got.wait != 0 {
		t.Errorf("without producers a reader gets %+v", got)
	}
	p.noteProduce(later)
	if got, _ := p.takeTurn(later, new(pacedReader), false); got.wait < 90*time.Second {
		t.Errorf("a reader passes those that wait: %+v", got)
	}
}

func TestColdReaderIsUnpacedWhenTheOthersHaveLeft(t *testing.T) {
	p := busyPace(t)
	var lone pacedReader
	for i, isPaced := range []bool{true, true, false} {
		now := noon.Add(time.Duration(i) * paceWindow)
		p.noteProduce(now)
		if got, _ := p.takeTurn(now, &lone, false); (got.length > 0) != isPaced {
			t.Errorf("window %d: %+v", i, got)
		}
	}
}

func TestPacedFetchKeepsItsTurnAndHoldsNoMemory(t *testing.T) {
	const ahead = 10
	p, memory := busyPace(t), NewMemory(1<<30, 0)
	for range ahead {
		p.takeTurn(noon, new(pacedReader), false)
	}
	q := fetchOf(5000, 1, "t", 0)
	connect := func() *harness {
		h := newHarness(t, cluster(map[string]int{"t": 1}), func(o *Options) {
			o.RemotePace = p
			o.Memory = memory
		})
		h.views[address("t", 0)] = tieredLog(0)
		h.ask(q, 12, 1)
		return h
	}
	connect().tell(&Closed{}) // its turn goes to the next
	h := connect()
	h.sleep(remoteWait/2 - 1)
	h.silent()
	h.sleep(ahead*turnLength - remoteWait/2)
	if got := h.fetchedPartitions()[0]; got.ErrorCode != 0 || len(got.RecordBatches) > 0 || memory.remote.Bytes() != 0 {
		t.Fatalf("%+v", got)
	}
	h.ask(q, 12, 1)
	h.remoteAsks(0)
	h.sleep(1)
	h.answer(h.remoteAsks(1)[0], remoteBatch())
	if got := h.fetchedPartitions()[0]; len(got.RecordBatches) == 0 || memory.remote.Bytes() != 0 {
		t.Errorf("%+v", got)
	}
}

func TestProduceRequestStartsThePace(t *testing.T) {
	p := NewRemotePace(0)
	h := newHarness(t, cluster(map[string]int{"t": 1}), func(o *Options) { o.RemotePace = p })
	for _, isPaced := range []bool{false, true} {
		var last turn
		for range 2 * unpacedReadersMax {
			last, _ = p.takeTurn(noon, new(pacedReader), false)
		}
		if (last.wait > 0) != isPaced {
			t.Errorf("paced: %v, and the turn is %+v", isPaced, last)
		}
		h.ask(produceOf(1, "t", batch(1)), 9, 1)
	}
}
