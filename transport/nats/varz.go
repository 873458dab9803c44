package nats

import (
	"errors"

	"github.com/nats-io/nats-server/v2/server"
)

// Varz returns the server's statistics, as a NATS server shows them at /varz.
func (l *Listener) Varz() (*server.Varz, error) {
	s := l.server.Load()
	if s == nil {
		return nil, errors.New("the listener for NATS clients is not open yet")
	}
	v, err := s.Varz(nil)
	if err != nil {
		return nil, err
	}
	v.SlowConsumers += int64(l.bridge.readers.disconnected.Load())
	return v, nil
}
