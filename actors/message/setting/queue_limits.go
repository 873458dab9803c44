package setting

import (
	"slices"
	"strings"
)

// The most that a group can have, whatever the broker's limits are.
const (
	lockMillisMax = 24 * 3600 * 1000
	deliveriesMax = 100
)

// queueLimit is a broker's limit whose default, which is Kafka's, does not apply to queues.
type queueLimit struct {
	name, least, most string
	ceiling           int64
}

var (
	lockLimit = queueLimit{"share.record.lock.duration.ms", "group.share.min.record.lock.duration.ms",
		"group.share.max.record.lock.duration.ms", lockMillisMax}
	deliveryLimit = queueLimit{"share.delivery.count.limit", "group.share.min.delivery.count.limit",
		"group.share.max.delivery.count.limit", deliveriesMax}
)

const finishedTopic = "share.finished.topic.id"

// isQueue reports whether a share group has a dead-letter topic or a setting of Troupe's own. A
// pause and the note of a deletion do not count, since they must change nothing else.
func isQueue(own map[string]string) bool {
	return strings.TrimSpace(own[DeadLetterTopic]) != "" || slices.ContainsFunc(groupQueues, func(s Setting) bool {
		_, isSet := own[s.Name]
		return isSet && s.TroupeOnly && s.Name != "share.paused" && s.Name != finishedTopic
	})
}

func (q queueLimit) maximum(l Layers, ofQueue bool) int64 {
	for _, layer := range [...]Source{FromBroker, FromAllBrokers, FromStaticConfig} {
		if _, isSet := l.get(layer, q.most); isSet || !ofQueue {
			return l.Number(q.most)
		}
	}
	return q.ceiling
}

// effective returns a group's value, which is kept within the limits if it is its own.
func (q queueLimit) effective(l Layers, own map[string]string) int64 {
	n := number(l.value(OfGroup, q.name, own))
	if _, isSet := own[q.name]; !isSet {
		return n
	}
	return min(max(n, l.Number(q.least)), q.maximum(l, isQueue(own)))
}

// check refuses a change after which the value exceeds its maximum. A value that the operator has
// cut by lowering the maximum does not prevent other changes.
func (q queueLimit) check(l Layers, before, next map[string]string) error {
	n, most := number(strings.TrimSpace(next[q.name])), q.maximum(l, isQueue(next))
	wasCut := before[q.name] == next[q.name] && n > q.maximum(l, isQueue(before))
	const exceeds = "%s must be less than or equal to %s, which is %d"
	switch {
	case n <= most || wasCut:
		return nil
	case n > q.ceiling:
		return kafkaErrorf(exceeds+" and cannot exceed %d", q.name, q.most, most, q.ceiling)
	}
	n = max(n, q.maximum(l, true)) // a lower one would cut what queues have
	return kafkaErrorf(exceeds+": raise it with 'troupe config set broker default %s=%d'",
		q.name, q.most, most, q.most, n)
}

// CheckQueue refuses a change of a group's overrides that its queue could not obey.
func (l Layers) CheckQueue(before, next map[string]string) error {
	for _, limit := range [...]queueLimit{lockLimit, deliveryLimit} {
		if err := limit.check(l, before, next); err != nil {
			return err
		}
	}
	const keepAlive, shortestLock = "share.record.lock.keepalive.max.ms", 1000
	if n := number(l.value(OfGroup, keepAlive, next)); n > 0 && n < shortestLock {
		return kafkaErrorf("%s is %d milliseconds, which is less than any lock: use 0, or at least %d",
			keepAlive, n, shortestLock)
	}
	return nil
}
