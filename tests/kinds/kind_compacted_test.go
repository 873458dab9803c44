//go:build integration

package kinds

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// compactedTopic overwrites one key all the time. It also adds keys, and deletes half of them.
type compactedTopic struct {
	*writer
	steps int
	// changes has the IDs of all attempts to write each key.
	changes     map[string][]int
	isTombstone map[int]bool
	// replaced is the busy key's ID at the last check. Compaction must remove it before the next.
	replaced int
}

func newCompactedTopic(s *site) workload {
	return &compactedTopic{changes: map[string][]int{}, isTombstone: map[int]bool{},
		writer: newWriter(s, "compacted", 1, "cleanup.policy=compact", "max.compaction.lag.ms=1000")}
}

func (c *compactedTopic) step(ctx context.Context) error {
	c.steps++
	key, isTombstone := c.steps, c.steps%3 == 0
	if isTombstone {
		key = max(1, c.steps-8)
	}
	return cmp.Or(c.change(ctx, "busy", false), c.change(ctx, strconv.Itoa(key), isTombstone))
}

func (c *compactedTopic) change(ctx context.Context, key string, isTombstone bool) error {
	return c.ledger.record(func(id int) error {
		c.changes[key] = append(c.changes[key], id)
		c.isTombstone[id] = isTombstone
		r := kgo.KeyStringRecord(key, strconv.Itoa(id))
		if isTombstone {
			r.Value = nil
		}
		return c.produce(ctx, r)
	})
}

// allowedValues returns the key's last owed value and all later ones. 0 stands for none.
func (c *compactedTopic) allowedValues(key string) []int {
	allowed := []int{0}
	for _, id := range c.changes[key] {
		if c.ledger.isOwed(id) {
			allowed = nil
		}
		if c.isTombstone[id] {
			id = 0
		}
		allowed = append(allowed, id)
	}
	return allowed
}

func (c *compactedTopic) check(ctx context.Context) error {
	records, err := c.read(ctx)
	if err != nil {
		return err
	}
	values := map[string]int{}
	for key := range c.changes {
		values[key] = 0
	}
	for _, r := range records {
		values[string(r.Key)] = idOf(r)
	}
	for key, value := range values {
		if allowed := c.allowedValues(key); !slices.Contains(allowed, value) {
			return fmt.Errorf("the key %s has the value %d, want one of %v", key, value, allowed)
		}
	}
	if c.replaced != 0 && c.replaced != values["busy"] && slices.Contains(idsOf(records), c.replaced) {
		// Compaction skips the active segment, which only a further record ends.
		return cmp.Or(c.step(ctx), fmt.Errorf("compaction does not remove the replaced value %d", c.replaced))
	}
	c.replaced = values["busy"]
	return nil
}

func (c *compactedTopic) plantLoss(ctx context.Context) error {
	if err := c.connect(); err != nil {
		return err
	}
	defer c.stop()
	return c.produce(ctx, &kgo.Record{Key: []byte("busy")})
}
