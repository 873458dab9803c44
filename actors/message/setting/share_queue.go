package setting

import "strings"

// IsQueue reports whether a group has a dead-letter topic or uses an addition. Other groups keep
// Kafka's behaviour where it differs from what a job queue needs.
func (s *Share) IsQueue() bool {
	return s.DeadLetterTopic != "" || s.KeepAlive > 0 || s.HoldsRetention || s.BackoffMillis > 0 ||
		s.Index.ReadsRecords() || s.Index.UnlimitedDelays
}

// KeepsRecords reports whether retention or compaction has to ask a group with these overrides.
func KeepsRecords(own map[string]string) bool {
	return isTrue(strings.TrimSpace(own[RetentionHold])) || wantsRemovalLetters(own)
}

func wantsRemovalLetters(own map[string]string) bool {
	return isTrue(Layers{}.value(OfGroup, retentionLetters, own)) && strings.TrimSpace(own[DeadLetterTopic]) != ""
}
