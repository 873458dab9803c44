package protocol

import (
	"strings"
	"time"
)

// RetentionPausedUntil is the topic setting with a time before which no record is deleted for its
// age. Restores and undeletes set it, since their records can be older than the retention.
const RetentionPausedUntil = "retention.paused.until"

// The bounds of [RetentionPause].
const retentionPauseMin, retentionPauseMax = 10 * time.Minute, 24 * time.Hour

// RetentionPause returns how long a topic keeps old records after its return. It is no longer than
// a usual limit of age, so the topic grows to twice its size at most.
//
// It is 0 without a limit, and for a key-value bucket, whose expired locks must stay expired.
// isBucket is the result of setting.IsBucket, which includes object stores.
func RetentionPause(topic string, isBucket bool, limitMillis int64) time.Duration {
	isKeyValue := isBucket && strings.HasPrefix(topic, "KV_")
	if limitMillis < 0 || isKeyValue {
		return 0
	}
	return max(time.Duration(min(limitMillis, retentionPauseMax.Milliseconds()))*time.Millisecond, retentionPauseMin)
}

// PauseEnd returns the value of [RetentionPausedUntil] for a time.
func PauseEnd(t time.Time) string { return t.UTC().Format(time.RFC3339) }
