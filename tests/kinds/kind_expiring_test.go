//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The partitions of an expiringTopic.
const (
	// idlePartition gets one record at each start, so it is empty most of the time.
	idlePartition = iota
	// busyPartition gets a record in each step.
	busyPartition
)

// expiringTopic has records that retention deletes after seconds.
type expiringTopic struct {
	*writer
	isIdleWritten bool
	// ahead is added to the next timestamp in the busy partition.
	ahead time.Duration
}

func newExpiringTopic(s *site) workload {
	retention := fmt.Sprint("retention.ms=", shortRetention.Milliseconds())
	return &expiringTopic{writer: newWriter(s, "expiring", 2, retention, "segment.ms=2000")}
}

func (e *expiringTopic) start(context.Context) error {
	e.isIdleWritten = false
	return e.connect()
}

// resume has the next record live longer. It reuses an offset, so it is the most likely to get
// lost, and must not expire before a check can miss it.
func (e *expiringTopic) resume(context.Context, setback) error {
	e.ahead = time.Minute
	return nil
}

func (e *expiringTopic) step(ctx context.Context) error {
	if !e.isIdleWritten {
		if err := e.write(ctx, &kgo.Record{Partition: idlePartition}); err != nil {
			return err
		}
		e.isIdleWritten = true
	}
	if err := e.write(ctx, &kgo.Record{Partition: busyPartition, Timestamp: time.Now().Add(e.ahead)}); err != nil {
		return err
	}
	e.ahead = 0
	return nil
}

func (e *expiringTopic) check(ctx context.Context) error {
	records, err := e.read(ctx)
	if err != nil {
		return err
	}
	starts, err := kadm.NewClient(e.site.admin).ListStartOffsets(ctx, e.topic)
	if err := cmp.Or(err, starts.Error()); err != nil {
		return err
	}
	ids, next := idsOf(records), map[int32]int64{}
	for _, id := range e.ledger.owed() {
		r := e.written[id]
		switch isDeleted := r.Offset < starts[e.topic][r.Partition].Offset; {
		case r.Offset < next[r.Partition]:
			return final{fmt.Errorf("record %d has reused offset %d of partition %d", id, r.Offset, r.Partition)}
		case isDeleted && time.Since(r.Timestamp) < shortRetention:
			return final{fmt.Errorf("record %d was deleted before its retention had passed", id)}
		case !isDeleted && !slices.Contains(ids, id):
			return fmt.Errorf("record %d is missing at offset %d of partition %d", id, r.Offset, r.Partition)
		}
		next[r.Partition] = r.Offset + 1
	}
	for _, r := range records {
		if !e.ledger.has(idOf(r)) {
			return final{fmt.Errorf("record %d was never written here", idOf(r))}
		}
		if age := time.Since(r.Timestamp); r.Partition == idlePartition && age > shortRetention {
			return fmt.Errorf("retention has not deleted record %d after %v", idOf(r), age)
		}
	}
	return nil
}

func (e *expiringTopic) plantLoss(ctx context.Context) error {
	if err := e.connect(); err != nil {
		return err
	}
	defer e.stop()
	young := &kgo.Record{Partition: busyPartition, Timestamp: time.Now().Add(10 * time.Minute)}
	if err := e.write(ctx, young); err != nil {
		return err
	}
	return e.deleteThrough(ctx, young)
}
