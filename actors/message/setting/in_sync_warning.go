package setting

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// MinInSyncWarning returns a warning for a topic with fewer replicas than its min.insync.replicas,
// or "". As in Kafka 4, the number of replicas then counts instead. replicas is below 1 if unknown.
func MinInSyncWarning(topic string, replicas int16, least string) string {
	n, _ := strconv.Atoi(strings.TrimSpace(least)) // an invalid value is refused elsewhere
	if replicas < 1 || n <= int(replicas) {
		return ""
	}
	return fmt.Sprintf("topic %s has %s, so writes with acks=all are acknowledged with fewer copies than its "+
		"min.insync.replicas of %d", topic, text.Plural(replicas, "replica"), n)
}
