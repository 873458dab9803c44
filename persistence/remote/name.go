package remote

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/persistence/ids"
)

// Prefix begins the names of all objects with records.
const Prefix = "topics/"

// Name names an object. No number in it is negative.
type Name struct {
	Partition ids.PartitionID
	// Base is the first offset that the object covers. It is below that of the first batch if the
	// log has a gap there.
	Base int64
	// LeaderEpoch is that of the leader that wrote the object.
	LeaderEpoch int32
	// Version is the one version of the partition's tier that can add the object.
	Version int64
	// Nonce has random bits, so that no name is written twice with different records. After sets
	// the other bits.
	Nonce uint64
}

// PrefixOf begins the names of the objects that a partition has written.
func PrefixOf(p ids.PartitionID) string { return Prefix + p.String() + "/" }

// String is "topics/TOPICID/PARTITION/BASE-LEADEREPOCH-VERSION-NONCE".
func (n Name) String() string {
	return fmt.Sprintf("%s%020d-%d-%d-%016x", PrefixOf(n.Partition), n.Base, n.LeaderEpoch, n.Version, n.Nonce)
}

// ParseName parses what String returns, and nothing else.
func ParseName(text string) (Name, bool) {
	path := strings.SplitN(text, "/", 5)
	if len(path) != 4 {
		return Name{}, false
	}
	file := strings.SplitN(path[3], "-", 5)
	if len(file) != 4 {
		return Name{}, false
	}
	// A part that cannot be parsed is printed differently, so the comparison finds every error.
	topic, _ := ids.ParseTopicID(path[1])
	index, _ := strconv.ParseUint(path[2], 10, 31)
	base, _ := strconv.ParseUint(file[0], 10, 63)
	epoch, _ := strconv.ParseUint(file[1], 10, 31)
	version, _ := strconv.ParseUint(file[2], 10, 63)
	nonce, _ := strconv.ParseUint(file[3], 16, 64)
	n := Name{ids.PartitionID{Topic: topic, Index: int32(index)}, int64(base), int32(epoch), int64(version), nonce}
	if n.String() != text {
		return Name{}, false
	}
	return n, true
}
