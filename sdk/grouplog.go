package sdk

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// groupLog adds the group's name to log lines.
type groupLog struct {
	to    kgo.Logger
	group string
	lines delay.Quota // of often
}

func (l *groupLog) warn(message string, keyValues ...any) {
	l.to.Log(kgo.LogLevelWarn, message, append(keyValues, "group", l.group)...)
}

func (l *groupLog) error(message string, keyValues ...any) {
	l.to.Log(kgo.LogLevelError, message, append(keyValues, "group", l.group)...)
}

// often is warn for what can happen to every record. The next line counts those that were left out.
func (l *groupLog) often(message string, keyValues ...any) {
	omitted, ok := l.lines.Take(20, 10*time.Second)
	if !ok {
		return
	}
	if omitted > 0 {
		keyValues = append(keyValues, "omitted", omitted)
	}
	l.warn(message, keyValues...)
}
