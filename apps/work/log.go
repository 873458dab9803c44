package work

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
)

// repeatInterval is the least time between two lines about the same lasting trouble.
const repeatInterval = 30 * time.Second

// Log is a kgo.Logger for a worker's client. It writes each line about a job to the default logger.
// Other lines repeat with every attempt to reach a broker, so most of their repeats are left out.
type Log struct {
	// quotas has a *delay.Quota for each message.
	quotas sync.Map
}

// Level implements kgo.Logger.
func (*Log) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log implements kgo.Logger.
func (l *Log) Log(level kgo.LogLevel, message string, keyValues ...any) {
	if !slices.Contains(keyValues, any("offset")) {
		quota, _ := l.quotas.LoadOrStore(message, new(delay.Quota))
		if _, ok := quota.(*delay.Quota).Take(1, repeatInterval); !ok {
			return
		}
	}
	to := slog.LevelWarn
	if level == kgo.LogLevelError {
		to = slog.LevelError
	}
	slog.Log(context.Background(), to, message, keyValues...)
}
