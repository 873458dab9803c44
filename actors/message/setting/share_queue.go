package setting

import "strings"

// IsQueue reports whether a group names a dead-letter topic or uses an addition. Other groups keep
// Kafka's behaviour where it differs from what a job queue needs.
func (s *Share) IsQueue() bool {
	return s.NamesLetterTopic() || s.KeepAlive > 0 || s.HoldsRetention || s.BackoffMillis > 0 ||
		s.Index.ReadsRecords() || s.Index.UnlimitedDelays
}

// NamesLetterTopic reports whether a group has a dead-letter topic that is not implied.
func (s *Share) NamesLetterTopic() bool { return s.DeadLetterTopic != "" && !s.Implied.Topic }

// KeepsRecords reports whether a group's overrides make retention or compaction ask it.
func KeepsRecords(own map[string]string) bool {
	return isTrue(strings.TrimSpace(own[RetentionHold])) || wantsRemovalLetters(own)
}

func wantsRemovalLetters(own map[string]string) bool {
	return isTrue(Layers{}.value(OfGroup, retentionLetters, own)) && strings.TrimSpace(own[DeadLetterTopic]) != ""
}
