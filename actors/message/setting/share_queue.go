package setting

// IsQueue reports whether a group has a dead-letter topic or uses an addition. Other groups keep
// Kafka's behaviour where it differs from what a job queue needs.
func (s *Share) IsQueue() bool {
	return s.DeadLetterTopic != "" || s.KeepAlive > 0 || s.HoldsRetention || s.BackoffMillis > 0 ||
		s.Index.ReadsRecords() || s.Index.ImpliedDelays
}
