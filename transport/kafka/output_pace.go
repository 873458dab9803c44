package kafka

import "time"

// Both limits are in PaceIntervals. Those are counted, so a pause of this process does no harm.
const (
	// stalledIntervals is how long a client may take for one write of its responses while others need
	// their memory.
	stalledIntervals = 20
	// blockingIntervals is how long others may wait for the memory of one response, whatever its size
	// and the client's pace.
	blockingIntervals = 100
)

// ReaderWatch decides when a client has kept a response's memory from others for too long.
type ReaderWatch struct {
	held     reservation
	finished <-chan struct{}
	// writes is the connection's number of writes, which has not changed for stalled intervals.
	writes  int64
	stalled int
	// blocking counts the intervals in which others have waited.
	blocking int
}

// WatchReader returns a watch for a response that waits for its client; nil if nobody can wait for
// its memory. writes is the number of writes that the connection has begun.
func (a *Response) WatchReader(writes int64) *ReaderWatch {
	if a.finished == nil {
		return nil
	}
	return &ReaderWatch{held: a.reservation, finished: a.finished, writes: writes}
}

// Finished returns a channel that is closed when the response has returned its memory.
func (w *ReaderWatch) Finished() <-chan struct{} { return w.finished }

// MustDisconnect is called after each PaceInterval until the response is finished.
func (w *ReaderWatch) MustDisconnect(writes int64) bool {
	if w.stalled++; writes != w.writes {
		w.writes = writes
		w.stalled = 0
	}
	b := w.held.budget
	if !b.HasWaiters() {
		return w.stalled >= stalledIntervals && b.Bytes()-w.held.bytes > b.BytesMax()
	}
	w.blocking++
	return w.stalled >= stalledIntervals || w.blocking >= blockingIntervals
}

// watchReader disconnects a client that is too slow with a response whose memory others need.
func (o *output) watchReader(w *ReaderWatch) {
	ticker := time.NewTicker(PaceInterval)
	defer ticker.Stop()
	for {
		select {
		case <-w.finished:
			return
		case <-ticker.C:
		}
		if w.MustDisconnect(o.writes.Load()) {
			o.listener.opts.Log.Info("connection closed: the client does not read a response whose memory others need",
				"remote", o.Remote(), "bytes", w.held.bytes)
			o.closeNow()
			return
		}
	}
}
