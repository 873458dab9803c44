//go:build integration

package kinds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// deliveries is a ledger of work that a worker takes piece by piece.
type deliveries struct {
	*ledger

	taking sync.Mutex
	taken  []int
	fault  error
}

// take notes a delivery for which the worker asked at some time. Work that was finished by then
// must not come again.
func (d *deliveries) take(id int, asked time.Time) {
	if finished := d.entry(id).finished; d.isFinished(id) && finished.Before(asked) {
		d.fail(fmt.Errorf("%d was finished at %s, and is delivered again", id, finished.Format(time.StampMilli)))
	}
	d.taking.Lock()
	defer d.taking.Unlock()
	d.taken = append(d.taken, id)
}

func (d *deliveries) fail(err error) {
	d.taking.Lock()
	defer d.taking.Unlock()
	d.fault = cmp.Or(d.fault, error(final{err}))
}

// delivered returns the IDs so far, and the first fault.
func (d *deliveries) delivered() ([]int, error) {
	d.taking.Lock()
	defer d.taking.Unlock()
	return slices.Clone(d.taken), d.fault
}

// waiting returns the owed work that was never delivered.
func (d *deliveries) waiting() []int {
	taken, _ := d.delivered()
	return slices.DeleteFunc(d.owed(), func(id int) bool { return slices.Contains(taken, id) })
}

// numbered returns a record whose key and value are an ID.
func numbered(topic string, id int) *kgo.Record {
	value := []byte(strconv.Itoa(id))
	return &kgo.Record{Topic: topic, Key: value, Value: value}
}

// sendRecord is ProduceSync that ends with its context, also while the record is in flight.
func sendRecord(ctx context.Context, client *kgo.Client, r *kgo.Record) error {
	result := make(chan error, 1)
	client.Produce(ctx, r, func(_ *kgo.Record, err error) { result <- err })
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// dropRecords deletes all records of a topic.
func (e endpoints) dropRecords(ctx context.Context, topic string) error {
	admin := kadm.NewClient(e.admin)
	ends, err := admin.ListEndOffsets(ctx, topic)
	if err != nil {
		return err
	}
	deleted, err := admin.DeleteRecords(ctx, ends.Offsets())
	return errors.Join(err, deleted.Error())
}

// insist repeats a request until it succeeds or the context ends.
func insist(ctx context.Context, request func() error) error {
	for {
		err := request()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(pace):
		case <-ctx.Done():
			return err
		}
	}
}
