package recordfile

import (
	"fmt"
	"hash/maphash"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/format/text"
)

// orderKeysMax is how many keys a keyOrder remembers.
const orderKeysMax = 500_000

const orderRemedies = "import into a new topic with --keep-partitions or --order-by-time, " +
	"or accept the file's order with --any-order"

var keySeed = maphash.MakeSeed()

// keyOrder finds a key whose records come from several partitions, and not in the order of their
// timestamps. An export has no order between partitions. The zero value is ready for use.
type keyOrder struct {
	// newest has the record with the highest timestamp for the hash of each key.
	newest map[uint64]sighting
}

type sighting struct {
	partition int32
	millis    int64
}

// observe refuses a record that may be older than its predecessor. When it can remember no more
// keys, it goes on only while isUnsplit shows that no key has come from two partitions.
func (o *keyOrder) observe(r *kgo.Record, isUnsplit bool) error {
	if r.Key == nil || r.Partition < 0 {
		return nil
	}
	if o.newest == nil {
		o.newest = map[uint64]sighting{}
	}
	hash, this := maphash.Bytes(keySeed, r.Key), sighting{r.Partition, r.Timestamp.UnixMilli()}
	switch newest, isKnown := o.newest[hash]; {
	case isKnown && this.millis > newest.millis, !isKnown && len(o.newest) < orderKeysMax:
		o.newest[hash] = this
	case isKnown && this.partition != newest.partition:
		return fmt.Errorf("the key %.60q comes from partitions %d and %d, so an older record could follow a "+
			"newer one: %s", r.Key, newest.partition, this.partition, orderRemedies)
	case !isKnown && !isUnsplit:
		return fmt.Errorf("a key may come from several partitions, and the order of more than %s keys "+
			"cannot be checked: %s", text.Count(orderKeysMax), orderRemedies)
	}
	return nil
}

// offsetOrder finds a key whose offsets fall, as in an export that has the newest records first. It
// remembers up to orderKeysMax keys. The zero value is ready for use.
type offsetOrder struct {
	// isByPartition is set to take all keys of a partition for one.
	isByPartition bool
	last          map[uint64]int64
}

func (o *offsetOrder) observe(r *kgo.Record) error {
	if r.Key == nil || r.Offset < 0 {
		return nil
	}
	if o.last == nil {
		o.last = map[uint64]int64{}
	}
	id := struct {
		topic     string
		partition int32
		key       uint64
	}{topic: r.Topic, partition: r.Partition}
	if !o.isByPartition {
		id.key = maphash.Bytes(keySeed, r.Key)
	}
	hash := maphash.Comparable(keySeed, id)
	last, isKnown := o.last[hash]
	if r.Offset < last {
		return fmt.Errorf("offset %d comes after offset %d, so an older record of the key %.60q could follow a "+
			"newer one: --order-by-time sorts the records, and --any-order accepts the file's order",
			r.Offset, last, r.Key)
	}
	if isKnown || len(o.last) < orderKeysMax {
		o.last[hash] = r.Offset
	}
	return nil
}
