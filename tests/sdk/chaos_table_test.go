//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
)

// TestTablesUnderChaos runs three copies of a service that writes to a topic, and follows it with
// a table, the table's changes and Read. Brokers and copies fail, and the topic grows and is
// created again.
func TestTablesUnderChaos(t *testing.T) {
	plan := chaos.Plan{Seeds: 3, Faults: 3, Longest: 55 * time.Second, Topics: []string{"prices"}, Limit: time.Hour}
	chaos.Run(t, plan, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("prices", 2)
		shop := &tableService{copies: map[int]*tableCopy{}, missed: map[string]string{}}
		service := c.Serve("shop", 3, shop.run)
		time.Sleep(time.Duration(plan.Faults) * plan.Longest)
		c.Heal()
		time.Sleep(20 * time.Second)
		c.Do(func() { shop.stopWriting = true })
		eventually(t, 5*time.Minute, "each copy's last Produce and Sync have returned", func() (idle bool) {
			c.Do(func() {
				idle = len(shop.copies) == 3 && shop.copies[1].idle && shop.copies[2].idle && shop.copies[3].idle
			})
			return idle
		})
		time.Sleep(20 * time.Second)
		log := c.ReadAll("prices")
		c.Do(func() { shop.check(t, log) })
		service.StopAll()
	})
}

// tableService has what the copies have seen. Its fields are used within Do.
type tableService struct {
	copies      map[int]*tableCopy // the last of each number
	starts      int
	stopWriting bool
	// missed has the values that a table lacked after Sync, with the copy's name. That is right only
	// if their topic was deleted.
	missed map[string]string
}

type tableCopy struct {
	table *sdk.Table[string]
	// mirror is built from the table's changes.
	mirror rows
	// next has the offset that Read must return next in each partition.
	next map[int32]int64
	idle bool
}

func (s *tableService) run(ctx context.Context, me *chaos.Copy) error {
	own, start := &tableCopy{mirror: rows{}, next: map[int32]int64{}}, 0
	me.Do(func() {
		s.starts++
		start = s.starts
		s.copies[me.Number()] = own
	})
	client, err := me.Connect(ctx)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	defer client.Close()
	prices := texts(client, "prices")
	table, err := prices.Table(ctx)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	defer table.Close()
	me.Do(func() { own.table = table })
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var parts sync.WaitGroup
	var first error
	var once sync.Once
	for _, part := range []func() error{
		func() error { return s.write(ctx, me, own, prices, start) },
		func() error { return own.mirrorChanges(ctx, me) },
		func() error { return own.read(ctx, me, prices) },
	} {
		parts.Go(func() {
			err := part()
			once.Do(func() { first = unlessEnded(ctx, errors.Join(errors.New("a part of the service has ended"), err)) })
			cancel()
		})
	}
	parts.Wait()
	return first
}

func unlessEnded(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// write sets and deletes keys that no other copy has, and checks that Sync shows each value.
func (s *tableService) write(ctx context.Context, me *chaos.Copy, own *tableCopy, prices *sdk.Topic[string], start int) error {
	failures := 0 // a failed record may be written late, so its key is not used again
	for i := 0; ctx.Err() == nil; i++ {
		time.Sleep(2 * time.Second)
		idle := false
		me.Do(func() {
			idle = s.stopWriting
			own.idle = idle
		})
		if idle {
			continue
		}
		r := sdk.Record[string]{Key: fmt.Sprint(start, failures, i%7), Value: fmt.Sprint(start, i), Tombstone: i%5 == 4}
		if prices.ProduceBatch(ctx, []sdk.Record[string]{r}) != nil {
			failures++
			continue
		}
		if err := own.table.Sync(ctx); err != nil {
			return err
		}
		value, ok := own.table.Get(r.Key)
		if r.Tombstone && ok {
			me.Do(func() { s.missed["tombstone after "+value] = me.Name() })
		}
		if !r.Tombstone && value != r.Value {
			me.Do(func() { s.missed[r.Value] = me.Name() })
		}
	}
	return nil
}

func (own *tableCopy) mirrorChanges(ctx context.Context, me *chaos.Copy) (wrong error) {
	for change, err := range own.table.Changes(ctx) {
		if err != nil {
			continue // an outage
		}
		me.Do(func() {
			if old, had := own.mirror[change.Key]; had == change.Created || old != change.Old {
				wrong = fmt.Errorf("the change %+v follows the value %q", change, old)
			}
			own.mirror[change.Key] = change.New
			if change.Deleted {
				delete(own.mirror, change.Key)
			}
		})
		if wrong != nil {
			break
		}
	}
	return wrong
}

// read checks that Read neither skips nor repeats an offset.
func (own *tableCopy) read(ctx context.Context, me *chaos.Copy, prices *sdk.Topic[string]) error {
	for r, err := range prices.Read(ctx, sdk.ReadOptions{}) {
		me.Do(func() {
			switch {
			case errors.Is(err, sdk.ErrLogReplaced) && r.Partition < 0:
				clear(own.next)
				err = nil
			case err == nil && r.Offset != own.next[r.Partition]:
				err = fmt.Errorf("partition %d: Read returns offset %d instead of %d", r.Partition, r.Offset, own.next[r.Partition])
			default:
				own.next[r.Partition]++
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// check compares what the copies have with the records of the topic.
func (s *tableService) check(t *testing.T, log []*kgo.Record) {
	slices.SortStableFunc(log, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	want, ends := rows{}, map[int32]int64{}
	for _, r := range log {
		key, write := string(r.Key), string(r.Value)
		if r.Value == nil {
			write = "tombstone after " + want[key]
			delete(want, key)
		} else {
			want[key] = write
		}
		if name, missed := s.missed[write]; missed {
			t.Errorf("after Sync the table of %s lacked %q of key %q", name, write, key)
		}
		ends[r.Partition] = max(ends[r.Partition], r.Offset+1)
	}
	if len(want) == 0 {
		t.Error("nothing was written")
	}
	for number, own := range s.copies {
		name := "copy " + strconv.Itoa(number)
		if got := maps.Collect(own.table.All()); !maps.Equal(got, want) || own.table.Err() != nil {
			t.Errorf("the table of %s is %v, %v, want %v", name, got, own.table.Err(), want)
		}
		if !maps.Equal(own.mirror, want) {
			t.Errorf("the changes of %s add up to %v, want %v", name, own.mirror, want)
		}
		if !maps.Equal(own.next, ends) {
			t.Errorf("%s has read up to %v, want %v", name, own.next, ends)
		}
	}
}
