//go:build integration

package sdk_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/chaos"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// letterOf returns a dead letter for an offset of orders/1.
func letterOf(group, reason, value string, offset int) *kgo.Record {
	r := kgo.KeyStringRecord("anna", value)
	r.Headers = []kgo.RecordHeader{
		{Key: "source", Value: []byte("shop")},
		{Key: "dead-letter-reason", Value: []byte(reason)},
		{Key: "dead-letter-group", Value: []byte(group)},
		{Key: "dead-letter-topic", Value: []byte("orders")},
		{Key: "dead-letter-partition", Value: []byte("1")},
		{Key: "dead-letter-offset", Value: []byte(strconv.Itoa(offset))},
	}
	return r
}

var orderLetters = []string{"orders.dead-letters"}

func TestRedriveKeepsItsPlaceWithFilters(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 3)
		c.Write("orders.dead-letters", letterOf("billing", "locked", "a", 0), letterOf("billing", "timeout", "b", 1),
			letterOf("mail", "timeout", "x", 1))
		time.Sleep(time.Minute)
		later := time.Now()
		c.Write("orders.dead-letters", letterOf("billing", "locked", "c", 2), letterOf("billing", "timeout", "d", 3))
		client := connect(t, c)
		for i, step := range []struct {
			options sdk.RedriveOptions
			want    int
		}{
			{sdk.RedriveOptions{DryRun: true}, 4},
			{sdk.RedriveOptions{Reason: "time"}, 2},
			{sdk.RedriveOptions{Reason: "timeout"}, 0},
			{sdk.RedriveOptions{Since: later}, 1},
			{sdk.RedriveOptions{Until: later, DryRun: true}, 1},
			{sdk.RedriveOptions{}, 1},
			{sdk.RedriveOptions{}, 0},
		} {
			step.options.DeadLetters = orderLetters
			if returned, err := client.Redrive(t.Context(), "billing", step.options); err != nil || returned != step.want {
				t.Errorf("step %d returns %d letters, want %d: %v", i, returned, step.want, err)
			}
		}
		topicHas(t, c, "orders", "b", "d", "c", "a")
		for _, r := range c.ReadAll("orders") {
			if r.Partition != 1 || string(r.Key) != "anna" || len(r.Headers) != 2 {
				t.Errorf("the record is %+v", r)
			}
		}
	})
}

// TestRedriveInTrouble runs two at once, while the broker restarts and further letters arrive.
func TestRedriveInTrouble(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 2)
		var letters []*kgo.Record
		for i := range 3500 {
			letters = append(letters, letterOf("billing", "timeout", strconv.Itoa(i), i))
		}
		c.Write("orders.dead-letters", letters...)
		first, second := connect(t, c), connect(t, c)
		_, err := first.Redrive(t.Context(), "billing", sdk.RedriveOptions{DeadLetters: orderLetters, Report: func(l sdk.Letter) {
			if l.Offset != 0 {
				return
			}
			_, err := second.Redrive(t.Context(), "billing", sdk.RedriveOptions{DeadLetters: orderLetters, Report: func(l sdk.Letter) {
				if l.Offset == 1000 {
					c.Write("orders.dead-letters", letterOf("billing", "timeout", "late", 0))
					c.Kill(1)
					background(t, func(context.Context) error {
						time.Sleep(time.Minute)
						c.Heal()
						return nil
					})
				}
			}})
			succeeds(t, err)
		}})
		if !errors.Is(err, sdk.ErrFenced) {
			t.Errorf("the first ends with %v", err)
		}
		topicHas(t, c, "orders", embed.Values(letters)...)
	})
}

func TestRedriveOfShortenedLetters(t *testing.T) {
	oneNode(t, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("orders", 2)
		large := strings.Repeat("x", 1_020_000)
		orders := texts(connect(t, c, kgo.ProducerBatchMaxBytes(1<<20)), "orders")
		succeeds(t, orders.ProduceTo(t.Context(), 1, &sdk.Record[string]{Key: "anna", Value: large}))
		letters := []*kgo.Record{letterOf("billing", "", "xx", 0), letterOf("billing", "", "yy", 0), letterOf("billing", "", "xx", 1)}
		for _, letter := range letters {
			letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: "dead-letter-shortened", Value: []byte("1020004")})
			c.Write("orders.dead-letters", letter)
		}
		gone := 0
		returned, err := connect(t, c).Redrive(t.Context(), "billing", sdk.RedriveOptions{DeadLetters: orderLetters, Report: func(l sdk.Letter) {
			if l.Err != nil {
				gone++
			}
		}})
		if err != nil || returned != 1 || gone != 2 {
			t.Errorf("%d are returned and %d gone: %v", returned, gone, err)
		}
		topicHas(t, c, "orders", large, large)
	})
}
