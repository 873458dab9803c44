package sdk

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// groupLog adds the group's name to log lines.
type groupLog struct {
	to    kgo.Logger
	group string

	mu      sync.Mutex
	since   time.Time
	lines   int // of often, since then
	omitted int
}

func (l *groupLog) warn(message string, keyValues ...any) {
	l.to.Log(kgo.LogLevelWarn, message, append(keyValues, "group", l.group)...)
}

func (l *groupLog) error(message string, keyValues ...any) {
	l.to.Log(kgo.LogLevelError, message, append(keyValues, "group", l.group)...)
}

// The lines of often are limited to oftenMax in each oftenInterval.
const (
	oftenMax      = 20
	oftenInterval = 10 * time.Second
)

// often is warn for what can happen to every record. The next line counts those that were left out.
func (l *groupLog) often(message string, keyValues ...any) {
	l.mu.Lock()
	if time.Since(l.since) > oftenInterval {
		l.since = time.Now()
		l.lines = 0
	}
	l.lines++
	if l.lines > oftenMax {
		l.omitted++
		l.mu.Unlock()
		return
	}
	if l.omitted > 0 {
		keyValues = append(keyValues, "omitted", l.omitted)
		l.omitted = 0
	}
	l.mu.Unlock()
	l.warn(message, keyValues...)
}
