package nats

// Counts are the listener's counters since its start.
type Counts struct {
	Connections int
	// In is what clients have sent, and Out what they were sent.
	In, Out Traffic
	// Refused are requests and publishes that streams have refused.
	Refused uint64
	// Skipped are messages of streams that were not sent because they are too large or damaged.
	Skipped uint64
	// SlowConsumers are clients that were disconnected since they did not read.
	SlowConsumers uint64
}

// Traffic is a number of messages.
type Traffic struct{ Messages, Bytes uint64 }

// Counts returns the counters.
func (l *Listener) Counts() Counts {
	s := l.server.Load()
	if s == nil {
		return Counts{}
	}
	v, err := s.Varz(nil)
	if err != nil {
		return Counts{}
	}
	return Counts{
		Connections:   v.Connections,
		In:            Traffic{uint64(v.InClientMsgs), uint64(v.InClientBytes)},
		Out:           Traffic{uint64(v.OutClientMsgs), uint64(v.OutClientBytes)},
		Refused:       l.refused.Load(),
		SlowConsumers: uint64(v.SlowConsumers) + l.bridge.readers.disconnected.Load(),
		Skipped:       l.bridge.skipped.Load(),
	}
}
