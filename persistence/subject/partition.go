package subject

import "encoding/binary"

// Partition returns the partition that Kafka's default partitioner chooses for a key.
func Partition(key []byte, partitions int) int32 {
	return int32(int(murmur2(key)&0x7fffffff) % partitions)
}

// murmur2 is the 32-bit hash of that name, with Kafka's seed.
func murmur2(key []byte) uint32 {
	const seed, factor = 0x9747b28c, 0x5bd1e995
	h := seed ^ uint32(len(key))
	for ; len(key) >= 4; key = key[4:] {
		word := binary.LittleEndian.Uint32(key) * factor
		h = h*factor ^ (word^word>>24)*factor
	}
	if len(key) > 0 {
		var rest [4]byte
		copy(rest[:], key)
		h = (h ^ binary.LittleEndian.Uint32(rest[:])) * factor
	}
	h = (h ^ h>>13) * factor
	return h ^ h>>15
}
