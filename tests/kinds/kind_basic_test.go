//go:build integration

package kinds

import "github.com/twmb/franz-go/pkg/kgo"

func init() {
	register(
		kind{name: "plain", title: "Plain topic", topics: []string{"plain"}, build: newPlainTopic,
			promise: "Each record is there once, with its offset and timestamp. Lost records do not return."},
		kind{name: "compacted", title: "Compacted topic", topics: []string{"compacted"}, build: newCompactedTopic,
			promise: "Each key has its last value, deleted keys stay deleted, and compaction continues."},
		kind{name: "transactional", title: "Transactions", topics: []string{"transactional"},
			build:   newTransactionalTopic,
			promise: "Each transaction is in both of its partitions or in neither. Aborted ones stay invisible."},
		kind{name: "tiered", title: "Tiered topic", topics: []string{"tiered"}, build: newTieredTopic,
			promise: "As for a plain topic, with records that only the object store has. Uploads continue."},
		kind{name: "expiring", title: "Topic that retention empties", topics: []string{"expiring"},
			build:   newExpiringTopic,
			promise: "Records are deleted after their retention and not before. An empty partition keeps its offset."},
		kind{name: "classic", title: "Classic consumer group", topics: []string{"classic"},
			build:   func(s *site) workload { return newGroupReader(s, "classic") },
			promise: "The group gets every record, and none again after its commit. Idle partitions keep theirs."},
		kind{name: "modern", title: "KIP-848 consumer group", topics: []string{"modern"},
			build:   func(s *site) workload { return newGroupReader(s, "modern", kgo.ServerSideBalancer()) },
			promise: "The same, with the newer group protocol."},
	)
}
