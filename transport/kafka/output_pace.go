package kafka

import "time"

// stalledIntervals is how many times paceInterval a client may take for one write of its responses
// while others need their memory. Intervals are counted, so a pause of this process does no harm.
const stalledIntervals = 20

// watchReader disconnects a client that does not read a response whose memory others need. held is
// the response's reservation, and finished is closed when that is released.
func (o *output) watchReader(held reservation, finished <-chan struct{}) {
	ticker := time.NewTicker(paceInterval)
	defer ticker.Stop()
	b := held.budget
	for stalled, writes := 0, o.writes.Load(); ; stalled++ {
		select {
		case <-finished:
			return
		case <-ticker.C:
		}
		if now := o.writes.Load(); now != writes {
			writes = now
			stalled = 0
		}
		if stalled >= stalledIntervals && (b.HasWaiters() || b.Bytes()-held.bytes > b.BytesMax()) {
			o.listener.opts.Log.Info("connection closed: the client does not read a response whose memory others need",
				"remote", o.Remote(), "bytes", held.bytes)
			o.closeNow()
			return
		}
	}
}
