package main

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// failover counts the records that were reported as sent, and that the new leader lacks.
func failover(t *trial) result {
	t.createTopic(t.name, 1)
	producer := t.start("produce")
	producer.send([]string{"first"}, "connected", 0)
	t.until("the first record is acknowledged", func() bool { return len(producer.lines("ack")) > 0 })

	t.await(followersStall)
	keys := t.numbered("order", 100)
	// Together the values exceed what the sockets to the stalled followers can buffer.
	producer.send(keys, strings.Repeat("x", 100_000), 0)
	t.holdsWithin(stall, func() bool { return len(missing(keys, producer.lines("ack"))) == 0 })
	t.await(leaderCrashes)

	producer.finish()
	t.write(t.name, 0, "last") // The new leader has committed all that precedes it.
	failed := missing(keys, producer.lines("ack"))
	r := result{Count: len(missing(keys, append(t.storedKeys(), failed...))), Of: len(keys)}
	if len(failed) > 0 {
		if len(producer.lines("error")) == 0 {
			t.Fatalf("%d records have no result", len(failed))
		}
		r.Note = fmt.Sprintf("an error is reported for %d", len(failed))
	}
	return r
}

func oldTimestamps(t *trial) result {
	t.createTopic(t.name, 1)
	keys := t.numbered("reading", 10)
	t.produce(keys, "imported", time.Now().AddDate(0, 0, -30).UnixMilli())
	t.createTopic(t.name+"-control", 1, "retention.ms=1")
	t.write(t.name+"-control", 0, "expired")
	t.awaitRetention(t.name + "-control")
	return absent(keys, t.storedKeys())
}

// refusal matches the clients' texts for POLICY_VIOLATION, and a broker's reason for it.
var refusal = regexp.MustCompile(`(?i)policy|retention\.ms`)

func omittedSetting(t *trial) result {
	t.createTopic(t.name, 1, "retention.ms=-1")
	keys := t.numbered("entry", 10)
	t.write(t.name, 0, keys...)
	admin := t.start("alter")
	admin.finish()
	isRefused := refusal.MatchString(strings.Join(admin.lines("error"), " "))
	if !isRefused && len(admin.lines("ack")) == 0 {
		t.Fatalf("the change has failed: %q", admin.lines("error"))
	}
	t.await(clockJumps)
	r := absent(keys, t.storedKeys())
	if isRefused {
		r.Note = "the change is refused"
	}
	return r
}

func deletedTopic(t *trial) result {
	t.createTopic(t.name, 1, "retention.ms=-1")
	t.write(t.name, 0, "old")
	t.deleteTopic()
	keys := t.numbered("entry", 10)
	t.produce(keys, "new", 0)
	t.await(clockJumps)
	return absent(keys, t.storedKeys())
}

// deletedKeys counts the keys whose tombstone went to another partition than their value.
// Compaction keeps such a value for ever.
func deletedKeys(t *trial) result {
	t.createTopic(t.name, 2, "cleanup.policy=compact")
	keys := t.numbered("customer", 20)
	t.produce(keys, "Berlin", 0)
	r := result{Of: len(keys)}
	if err := t.addPartition(3); errors.Is(err, kerr.PolicyViolation) {
		r.Note = "the change is refused"
	} else {
		t.must(err)
	}
	t.produce(keys, "-", 0)
	hasValue := map[string]bool{}
	for _, record := range t.stored(t.name) {
		hasValue[fmt.Sprintf("%d %s", record.Partition, record.Key)] = record.Value != nil
	}
	for _, has := range hasValue {
		if has {
			r.Count++
		}
	}
	return r
}
