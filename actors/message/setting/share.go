package setting

import (
	"math"
	"strconv"
	"time"
)

// Share has a share group's effective settings for the delivery of records.
type Share struct {
	LockDuration  time.Duration
	DeliveryLimit int
	LocksMax      int
	Renews        bool
	// KeepAlive is up to how long a living member keeps a lock that it does not renew; 0: off.
	KeepAlive time.Duration
	Paused    bool
	// HoldsRetention: unfinished records are kept beyond retention.ms.
	HoldsRetention bool
	// RemovalLetters: an unfinished record is removed from the log only after its dead letter.
	RemovalLetters bool
	// StartAge is how old the first record of a new group may be: StartLatest, StartEarliest, or the
	// duration of by_duration.
	StartAge time.Duration
	// BackoffMillis is 0 if there is no backoff, and BackoffMaxMillis if it has no limit.
	BackoffMillis, BackoffMaxMillis int64
	// DeadLetterTopic is empty if there is none.
	DeadLetterTopic string
	// CopiesRecords: a dead letter has its record's key, value and headers.
	CopiesRecords bool
	// Implied is what the safeguards add. DeadLetterTopic and CopiesRecords include it.
	Implied Implied
	// FinishedTopic is the ID of the topic in which the group had finished jobs at its deletion.
	FinishedTopic string
	IndexBytesMax int64
	// IndexFollowsLimit is set if the node's share for all indexes applies too.
	IndexFollowsLimit bool
	Index             ShareIndex
}

// ShareIndex has the settings that decide what is read from the log. After a change, the backlog
// has to be read again.
type ShareIndex struct {
	ReadCommitted bool
	Priority      bool
	KeyOrder      bool
	// DelayMaxMillis and TTLMillis are 0 if they are off.
	DelayMaxMillis, TTLMillis int64
	// TTLFromDue: the TTL begins after the delay.
	TTLFromDue bool
	// UnlimitedDelays: delays of any length apply. Unlike an addition, they need the records only a
	// little ahead of the members.
	UnlimitedDelays bool
	// ShortensDelays: a delay ends after DelayMaxMillis at the latest.
	ShortensDelays bool
	// IgnoresBadDelays: a delay that the group cannot obey counts as absent.
	IgnoresBadDelays bool
	// IgnoresBadPriorities: a priority outside of the range counts as absent.
	IgnoresBadPriorities bool
	// Formats is the value of share.header.formats.
	Formats string
	// HasDeadLetters: the group names a topic, so records with unreadable times need not be held.
	HasDeadLetters bool
}

// ReadsRecords reports whether an addition needs headers, keys or timestamps.
func (i ShareIndex) ReadsRecords() bool {
	return i.Priority || i.KeyOrder || i.DelayMaxMillis > 0 || i.TTLMillis > 0
}

// The values of Share.StartAge for latest and earliest.
const (
	StartLatest   time.Duration = -1
	StartEarliest time.Duration = math.MaxInt64
)

// ShareFrom resolves a share group's settings. own are the group's overrides, which are kept within
// the broker's limits.
func ShareFrom(group string, own map[string]string, l Layers) Share {
	text := func(name string) string {
		if value, ok := l.GroupDefault(group, name, own); ok {
			return value
		}
		return l.value(OfGroup, name, own)
	}
	within := func(name, least, most string) int64 {
		n := number(text(name))
		if _, set := own[name]; set {
			n = min(max(n, l.Number(least)), l.Number(most))
		}
		return n
	}
	delayMax, implied := number(text(DelayMax)), l.Implied(own)
	return Share{
		LockDuration:  Duration(lockLimit.effective(l, own)),
		DeliveryLimit: int(deliveryLimit.effective(l, own)),
		LocksMax: int(within("share.partition.max.record.locks",
			"group.share.min.partition.max.record.locks", "group.share.max.partition.max.record.locks")),
		Renews:            isTrue(text("share.renew.acknowledge.enable")),
		KeepAlive:         Duration(number(text("share.record.lock.keepalive.max.ms"))),
		Paused:            isTrue(text("share.paused")),
		HoldsRetention:    isTrue(text("share.retention.hold.enable")),
		RemovalLetters:    wantsRemovalLetters(own),
		StartAge:          startAge(text("share.auto.offset.reset")),
		BackoffMillis:     number(text("share.retry.backoff.ms")),
		BackoffMaxMillis:  number(text("share.retry.backoff.max.ms")),
		DeadLetterTopic:   text(DeadLetterTopic),
		CopiesRecords:     isTrue(text("errors.deadletterqueue.copy.record.enable")),
		Implied:           implied,
		FinishedTopic:     text(finishedTopic),
		IndexBytesMax:     l.Number("group.share.index.max.bytes"),
		IndexFollowsLimit: l.FollowsLimit("group.share.index.max.bytes"),
		Index: ShareIndex{
			ReadCommitted:  text(isolationLevel) == "read_committed",
			Priority:       isTrue(text("share.priority.enable")),
			KeyOrder:       isTrue(text("share.key.order.enable")),
			DelayMaxMillis: max(delayMax, 0),
			HasDeadLetters: text(DeadLetterTopic) != "" && !implied.Topic,
			TTLFromDue:     text("share.record.ttl.from") == "due",
			TTLMillis:      max(number(text("share.record.ttl.ms")), 0),

			UnlimitedDelays:      delayMax < 0,
			ShortensDelays:       text(delayTooLong) == "shorten",
			IgnoresBadDelays:     text(delayUnreadable) == "ignore",
			IgnoresBadPriorities: text(priorityOutside) == "ignore",
			Formats:              text(headerFormats),
		},
	}
}

// startAge reads a valid value of share.auto.offset.reset.
func startAge(value string) time.Duration {
	parts := duration.FindStringSubmatch(value)
	if parts == nil {
		if value == "earliest" {
			return StartEarliest
		}
		return StartLatest
	}
	sum := 0.0
	for _, unit := range [...]struct {
		text   string
		length time.Duration
	}{{parts[1], 24 * time.Hour}, {parts[3], time.Hour}, {parts[4], time.Minute}, {parts[5], time.Second}} {
		if unit.text != "" {
			n, _ := strconv.ParseFloat(unit.text[:len(unit.text)-1], 64) // +Inf if it is too large
			sum += n * float64(unit.length)
		}
	}
	if sum >= float64(StartEarliest) {
		return StartEarliest
	}
	return time.Duration(sum)
}
