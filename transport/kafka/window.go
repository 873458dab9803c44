package kafka

// Window decides when a connection reads its next request. It has no lock of its own.
type Window struct {
	permit ReadPermit
	// frames counts the requests that were read.
	frames    frameCounts
	inFlight  int // requests without a response
	bytes     int // of the requests in flight
	unwritten int // responses that are not written yet
}

// SetPermit takes the actor's latest decision.
func (w *Window) SetPermit(p ReadPermit) { w.permit = p }

// MayRead reports whether the connection has room for a request of that size.
func (w *Window) MayRead(size int, limits *Limits) bool {
	if w.bytes+size > headBytes && !w.permit.allows(&w.frames) {
		return false
	}
	open := w.inFlight + w.unwritten
	return open == 0 || (open < limits.ConnectionRequests && w.bytes+size <= limits.ConnectionBytes)
}

// Admit adds a request until Done, and reports whether it counts against the node's memory.
func (w *Window) Admit(size int) (isCounted bool) {
	w.inFlight++
	w.bytes += size
	return w.bytes > headBytes
}

// NoteFrame records that the admitted request has arrived.
func (w *Window) NoteFrame(frame []byte) { w.frames.add(frame) }

// Done removes a request that needs its bytes no longer.
func (w *Window) Done(size int) {
	w.inFlight--
	w.bytes -= size
}

// AddUnwritten changes the number of responses that wait for the client.
func (w *Window) AddUnwritten(responses int) { w.unwritten += responses }
