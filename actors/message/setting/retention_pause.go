package setting

import (
	"strings"
	"time"
)

// MaxAgeMillis returns the age beyond which retention deletes records at a time, or -1.
func (t *Topic) MaxAgeMillis(now time.Time) int64 {
	if !t.CleanupDelete || now.Before(t.RetentionPauseEnd()) {
		return -1
	}
	return t.RetentionMillis
}

// RetentionPauseEnd returns retention.paused.until, or the zero time.
func (t *Topic) RetentionPauseEnd() time.Time {
	if t.RetentionPausedUntil == 0 {
		return time.Time{}
	}
	return time.UnixMilli(t.RetentionPausedUntil)
}

// LaterPause returns the later of two values of retention.paused.until.
func LaterPause(a, b string) string {
	if timeMillis(a) > timeMillis(b) {
		return a
	}
	return b
}

// timeMillis returns 0 for an empty value.
func timeMillis(value string) int64 {
	if value == "" {
		return 0
	}
	t, err := time.Parse(time.RFC3339, strings.TrimSpace(value))
	if err != nil {
		return 0
	}
	return max(t.UnixMilli(), 1)
}

func validateTime(_ string, value []string) string {
	if strings.TrimSpace(value[0]) != "" && timeMillis(value[0]) == 0 {
		return "Value must be a time with a zone, such as 2027-01-31T18:00:00Z"
	}
	return ""
}
