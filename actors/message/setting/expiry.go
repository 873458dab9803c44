package setting

import (
	"fmt"
	"strconv"

	"github.com/troupe-broker/troupe/internal/format/text"
	"github.com/troupe-broker/troupe/internal/protocol"
)

// Expiry is by which age a topic deletes records. The zero value deletes none.
type Expiry struct {
	millis             int64
	deletes, byArrival bool
}

// Expiry returns the topic's limit of age.
func (t *Topic) Expiry() Expiry {
	return Expiry{t.RetentionMillis, t.CleanupDelete, t.LogAppendTime || t.AgesByArrival}
}

// OnArrival reports whether a batch with this largest timestamp has expired when it arrives.
func (e Expiry) OnArrival(timestamp, arrivalMillis int64) bool {
	if timestamp < 0 || e.byArrival {
		timestamp = arrivalMillis
	}
	return e.deletes && protocol.ExpiresOnArrival(arrivalMillis-timestamp, e.millis)
}

// Keeps returns in words which records the topic keeps, with regard to a result of DeletesMore.
func (t *Topic) Keeps(name string) string {
	age := text.Retention("retention.ms", strconv.FormatInt(t.RetentionMillis, 10))
	size := text.Retention("retention.bytes", strconv.FormatInt(t.RetentionBytes, 10))
	switch name {
	case "retention.ms":
		return age
	case "retention.bytes":
		return size
	case "min.compaction.lag.ms":
		return "replaced records for " + text.MillisInWords(t.MinCompactionLagMillis)
	case "delete.retention.ms":
		return "tombstones for " + text.MillisInWords(t.DeleteRetentionMillis)
	case "nats.stream":
		l := limitsOf(t.NATSStream)
		age = "unlimited"
		if l.Age > 0 {
			age = text.MillisInWords(l.Age / 1e6)
		}
		return fmt.Sprintf("max_age %s, max_msgs %d, max_bytes %d, max_msgs_per_subject %d, retention %q",
			age, l.Messages, l.Bytes, l.PerSubject, text.Clip(l.Retention, 20))
	}
	kept := "all records"
	if t.CleanupCompact {
		kept = "the last record of each key"
	}
	if t.CleanupDelete {
		kept += " within the limits (age: " + age + ", size: " + size + ")"
	}
	return kept
}
