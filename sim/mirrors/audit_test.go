package mirrors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/broker/image"
	"github.com/troupe-broker/troupe/internal/client/fetch"
)

// place is that of a record, in both regions.
type place struct {
	topic     string
	partition int32
	offset    int64
}

type logRecord struct {
	place
	key, value string
}

func logRecordOf(r *kgo.Record) logRecord {
	return logRecord{place{r.Topic, r.Partition, r.Offset}, string(r.Key), string(r.Value)}
}

func (r logRecord) String() string {
	return fmt.Sprintf("%q at %s/%d@%d", r.value, r.topic, r.partition, r.offset)
}

// history has the transactions that workers have begun, in either region.
type history struct {
	// ordersID is set before any worker starts.
	ordersID [16]byte

	mu     sync.Mutex
	lastID int
	// entries has how many each transaction shows to readers if it shows any; 0 for an abort.
	entries map[int]int
}

func (h *history) nextID() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.lastID++
	return h.lastID
}

func (h *history) begin(txn, entries int, commits bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.entries == nil {
		h.entries = map[int]int{}
	}
	if commits {
		h.entries[txn] = entries
	}
}

func (h *history) entriesOf(txn int) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.entries[txn]
}

// books are what a client reads of a region with read_committed.
type books struct {
	*run
	region  *region
	records []logRecord
	offsets map[int32]int64
	byPlace map[place]logRecord
	// lastPositions has the last record of each key in the topic positions.
	lastPositions map[string]logRecord
	// starts has the log starts of the clerk's topics, and finished its group's offset, at readAt.
	starts   map[string]int64
	finished int64
	readAt   time.Time
}

// audit reads and checks a region in which no bank runs.
func (r *run) audit(g *region) *books {
	r.awaitCalm(g)
	b := &books{run: r, region: g, byPlace: map[place]logRecord{}, lastPositions: map[string]logRecord{}}
	r.insist("reading the books of "+g.name, b.read)
	for _, one := range b.records {
		b.byPlace[one.place] = one
		if one.topic == positions {
			b.lastPositions[one.key] = one
		}
	}
	b.checkLedger()
	b.checkOffsets()
	b.checkExpiring()
	return b
}

func (b *books) read(ctx context.Context) (err error) {
	var img *image.Image
	b.do(func() { img = b.region.newestImage() })
	b.records = nil
	for _, name := range topics {
		for i := range partitions[name] {
			if err := b.readPartition(ctx, img.Topic(name), i); err != nil {
				return fmt.Errorf("%s/%d: %w", name, i, err)
			}
		}
	}
	b.offsets, err = committedOffsets(ctx, b.region.operator, 0, 1)
	return errors.Join(err, b.readExpiring(ctx, img))
}

func (b *books) readPartition(ctx context.Context, t *image.Topic, index int32) error {
	at := t.Partition(index)
	for offset := b.starts[t.Name]; ; {
		q := fetch.Request{Isolation: 1, Partitions: []fetch.Partition{
			{Topic: t.Name, TopicID: t.ID, Number: index, Offset: offset, MaxBytes: 1 << 20, LeaderEpoch: &at.LeaderEpoch}}}
		response, err := q.Send(ctx, b.region.operator.Broker(int(at.Leader)))
		if err != nil || len(response.Parts) != 1 {
			return errors.Join(err, errors.New("it is not in the response"))
		}
		part := response.Parts[0]
		switch {
		case part.ErrorCode != 0:
			return kerr.ErrorForCode(part.ErrorCode)
		case part.LastStableOffset < part.HighWatermark:
			return fmt.Errorf("a transaction stays open at offset %d", part.LastStableOffset)
		case offset >= part.HighWatermark:
			return nil
		}
		read, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted(), Topic: t.Name,
			Partition: index}, part.FetchResponseTopicPartition, kgo.DefaultDecompressor(), nil)
		if read.Err != nil || next <= offset {
			return errors.Join(read.Err, fmt.Errorf("nothing can be read at offset %d", offset))
		}
		for _, one := range read.Records {
			b.records = append(b.records, logRecordOf(one))
		}
		offset = next
	}
}

func (b *books) of(topic string) []logRecord {
	return slices.DeleteFunc(slices.Clone(b.records), func(r logRecord) bool { return r.topic != topic })
}

func (b *books) checkLedger() {
	sum, shown := 0, map[int]int{}
	for _, one := range b.of(ledger) {
		txn, e := parseEntry(one.value)
		sum += e.amount
		shown[txn]++
	}
	if sum != 0 {
		b.fail(accountsAddUp, "the accounts in %s add up to %d", b.region.name, sum)
	}
	for txn, count := range shown {
		if want := b.history.entriesOf(txn); count != want {
			b.fail(transactionIsWhole, "%s shows %d entries of the transaction %d, which has committed %d", b.region.name, count, txn, want)
		}
	}
}

// checkOffsets checks that the orders below the group's offsets are booked once, and no others.
func (b *books) checkOffsets() {
	booked := map[entry]int{}
	for _, one := range b.of(ledger) {
		_, e := parseEntry(one.value)
		booked[e]++
	}
	for _, one := range b.of(orders) {
		want := 0
		if one.offset < b.offsets[one.partition] {
			want = 1
		}
		for _, e := range parseOrder(one.value).entries() {
			if booked[e] != want {
				b.fail(offsetsMatch, "%s has booked the order %v %d times, and the group's offset is %d", b.region.name, one, booked[e], b.offsets[one.partition])
			}
			delete(booked, e)
		}
	}
	for e := range booked {
		b.fail(offsetsMatch, "%s has booked the order %d, and lacks it", b.region.name, e.order)
	}
	for partition, offset := range b.offsets {
		last, position := b.lastPositions[strconv.Itoa(int(partition))], int64(0)
		_, _ = fmt.Sscan(last.value, &position) // it is 0 without a record
		if position != offset {
			b.fail(offsetsMatch, "the last position of worker %d in %s is %v, and the group's offset is %d", partition, b.region.name, last, offset)
		}
	}
}

// has reports whether a record is there, or compaction may have replaced it.
func (b *books) has(r logRecord) bool {
	found, exists := b.byPlace[r.place]
	return found == r || !exists && b.compacts(r.topic) && b.lastPositions[r.key].offset > r.offset
}

// expect checks that the books have the records that some programs know to be committed.
func (b *books) expect(invariant string, p *programs) {
	p.mu.Lock()
	records := p.records
	p.mu.Unlock()
	for _, one := range records {
		if !b.has(one) {
			b.fail(invariant, "%s lacks %v, which was committed in %s; it has %q there", b.region.name, one, p.region.name, b.byPlace[one.place].value)
		}
	}
}
