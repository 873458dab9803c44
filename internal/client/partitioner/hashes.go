package partitioner

import (
	"cmp"
	"hash/crc32"
	"hash/fnv"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// javas keeps no state for records with keys.
var javas = kgo.StickyKeyPartitioner(nil).ForTopic("")

// Murmur2 returns the partition that Java's producer chooses for a key, which is not nil.
func Murmur2(key []byte, partitions int32) int32 {
	return int32(javas.Partition(&kgo.Record{Key: key}, int(partitions)))
}

// CRC32 returns the partition that librdkafka chooses for a key, which is not empty.
func CRC32(key []byte, partitions int32) int32 {
	return int32(crc32.ChecksumIEEE(key) % uint32(partitions))
}

// FNV1a returns the partition that Sarama chooses for a key.
func FNV1a(key []byte, partitions int32) int32 {
	h := fnv.New32a()
	h.Write(key)
	partition := int32(h.Sum32()) % partitions
	return max(partition, -partition)
}

// Names lists the keys of ByName for people.
const Names = "murmur2 (Java, franz-go), crc32 (librdkafka) or fnv1a (Sarama)"

// ByName has the partitioners of common producers.
var ByName = map[string]func(key []byte, partitions int32) int32{"murmur2": Murmur2, "crc32": CRC32, "fnv1a": FNV1a}

// Named returns franz-go's default partitioner, which obeys Choose and hashes keys with the entry
// of ByName for *name. That can change until the first record, and is murmur2 if it is empty.
func Named(name *string) kgo.Partitioner {
	return Over(kgo.UniformBytesPartitioner(64<<10, true, true, func(key []byte, partitions int) int {
		return int(ByName[cmp.Or(*name, "murmur2")](key, int32(partitions)))
	}))
}

// Spreads reports whether a partitioner puts records with this key into any partition.
func Spreads(name string, key []byte) bool { return key == nil || (name == "crc32" && len(key) == 0) }

// Explains reports whether a partitioner can have chosen a record's partition among so many.
func Explains(name string, r *kgo.Record, partitions int32) bool {
	return Spreads(name, r.Key) || ByName[name](r.Key, partitions) == r.Partition
}

// Fitting returns the names of the partitioners that explain all records, the most common first.
func Fitting(records []*kgo.Record, partitions int32) []string {
	return slices.DeleteFunc([]string{"murmur2", "crc32", "fnv1a"}, func(name string) bool {
		return slices.ContainsFunc(records, func(r *kgo.Record) bool { return !Explains(name, r, partitions) })
	})
}
