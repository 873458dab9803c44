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

// TombstonePause returns how long a compacted topic keeps old tombstones after its return; 0 unless
// its absence has used up half of the time that readers have for them. A reader that misses a
// tombstone keeps the deleted key for ever.
//
// keptMillis is delete.retention.ms. limitMillis is the topic's limit of age, or -1.
func TombstonePause(topic string, isBucket bool, absence time.Duration, keptMillis, limitMillis int64) time.Duration {
	if absence.Milliseconds() <= keptMillis/2 {
		return 0
	}
	if limitMillis >= 0 {
		keptMillis = min(keptMillis, limitMillis)
	}
	return RetentionPause(topic, isBucket, keptMillis)
}

// PauseEnd returns the value of [RetentionPausedUntil] for a time.
func PauseEnd(t time.Time) string { return t.UTC().Format(time.RFC3339) }
