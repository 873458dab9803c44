package mesh

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// logInterval is the shortest time between two log lines about the same problem, so that invalid
// input cannot fill the log.
const logInterval = time.Minute

// logLimit counts errors, and decides when to log them.
type logLimit struct {
	count  atomic.Uint64
	logged atomic.Int64 // nanoseconds since 1970
}

// add counts one error. It returns true, for a log line, once per logInterval.
func (c *logLimit) add(now time.Time) bool {
	c.count.Add(1)
	last := c.logged.Load()
	return now.UnixNano()-last >= int64(logInterval) && c.logged.CompareAndSwap(last, now.UnixNano())
}

// natsLog passes the embedded server's log lines to the node's logger. The server retries whatever
// fails every second, so its errors are throttled.
type natsLog struct {
	log *slog.Logger
	// dials limits the lines about routes that cannot be connected, and limit all others.
	dials, limit logLimit
}

// NewNATSLogger returns a logger for an embedded NATS server, also for that of NATS clients.
func NewNATSLogger(log *slog.Logger) server.Logger { return &natsLog{log: log} }

// Noticef logs at the debug level: the server's notices are about its own life cycle.
func (l *natsLog) Noticef(format string, v ...any) { l.log.Debug("nats: " + fmt.Sprintf(format, v...)) }

// Warnf is throttled together with Errorf.
func (l *natsLog) Warnf(format string, v ...any) { l.Errorf(format, v...) }

// Fatalf does not end the process: startServer notices failures, and the missing client listener is
// intended.
func (l *natsLog) Fatalf(format string, v ...any) { l.log.Debug("nats: " + fmt.Sprintf(format, v...)) }

// Errorf logs once a minute. A node that is still looking for its cluster answers a route with a
// line of its own ("TROUPE ..."), which is no error. Neither is a node that does not listen: it may
// have been stopped, and the loss of a link or of the majority has a warning of its own.
func (l *natsLog) Errorf(format string, v ...any) {
	text := fmt.Sprintf(format, v...)
	switch {
	case strings.Contains(text, `proto='"TROUPE `):
		l.log.Debug("nats: " + text)
	case strings.HasPrefix(text, "Error trying to connect to route"):
		if l.dials.add(time.Now()) {
			l.log.Info("nats: "+text, "errors", l.dials.count.Load())
		}
	case l.limit.add(time.Now()):
		l.log.Warn("nats: "+text, "errors", l.limit.count.Load())
	}
}

// Debugf does nothing, and is not enabled.
func (l *natsLog) Debugf(string, ...any) {}

// Tracef does nothing, and is not enabled.
func (l *natsLog) Tracef(string, ...any) {}
