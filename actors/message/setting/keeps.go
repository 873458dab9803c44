package setting

import "encoding/json"

// DeletesMore returns the name of a setting by which t can delete records that other keeps; "" if
// there is none.
func (t *Topic) DeletesMore(other *Topic) string {
	switch {
	case t.CleanupDelete && !other.CleanupDelete && (t.RetentionMillis >= 0 || t.RetentionBytes >= 0),
		t.CleanupCompact && !other.CleanupCompact:
		return "cleanup.policy"
	case t.CleanupDelete && isLowerLimit(t.RetentionMillis, other.RetentionMillis, 0):
		return "retention.ms"
	case t.CleanupDelete && isLowerLimit(t.RetentionBytes, other.RetentionBytes, 0):
		return "retention.bytes"
	case t.CleanupCompact && t.MinCompactionLagMillis < other.MinCompactionLagMillis:
		return "min.compaction.lag.ms"
	case t.CleanupCompact && t.DeleteRetentionMillis < other.DeleteRetentionMillis:
		return "delete.retention.ms"
	case t.NATSStream != other.NATSStream && limitsOf(t.NATSStream).removeMore(limitsOf(other.NATSStream)):
		return "nats.stream"
	}
	return ""
}

// isLowerLimit compares two limits. A value below least stands for none.
func isLowerLimit(limit, other, least int64) bool {
	return limit >= least && (other < least || limit < other)
}

// streamLimits are the fields of a stream's configuration by which it removes messages.
type streamLimits struct {
	Messages   int64  `json:"max_msgs"`
	Bytes      int64  `json:"max_bytes"`
	Age        int64  `json:"max_age"`
	PerSubject int64  `json:"max_msgs_per_subject"`
	Retention  string `json:"retention"`
}

// limitsOf returns the limits in a value of nats.stream.
func limitsOf(stream string) streamLimits {
	var stored struct {
		Config streamLimits `json:"config"`
	}
	_ = json.Unmarshal([]byte(stream), &stored) // without a definition there are none
	return stored.Config
}

func (l streamLimits) removeMore(other streamLimits) bool {
	return isLowerLimit(l.Messages, other.Messages, 1) || isLowerLimit(l.Bytes, other.Bytes, 1) || isLowerLimit(l.Age, other.Age, 1) ||
		isLowerLimit(l.PerSubject, other.PerSubject, 1) || l.Retention != other.Retention && l.Retention != "" && l.Retention != "limits"
}
