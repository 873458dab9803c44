package demo

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk"
)

// Mean rates of the shop, a second.
const (
	viewsRate  = 200
	ordersRate = 8
)

// tick is the time between two batches of the customers.
const tick = 500 * time.Millisecond

// arrivals returns how many things happen in a tick. The rate swings, so that graphs have a shape.
func arrivals(rate float64) int {
	seconds := float64(time.Now().UnixMilli()) / 1000
	swing := 1 + 0.35*math.Sin(seconds/14) + 0.2*math.Sin(seconds/97)
	return int(rate*swing*tick.Seconds() + rand.Float64())
}

func pick[T any](all ...T) T { return all[rand.IntN(len(all))] }

func customer() string { return fmt.Sprint("customer-", 1000+rand.IntN(9000)) }

// produce sends records at a rate until the context ends.
func produce[V any](ctx context.Context, topic *sdk.Topic[V], rate float64, next func() sdk.Record[V]) error {
	for delay.For(ctx, tick) {
		batch := make([]sdk.Record[V], arrivals(rate))
		for i := range batch {
			batch[i] = next()
		}
		if err := topic.ProduceBatch(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

func (s *Shop) browse(ctx context.Context, client *sdk.Client) error {
	return produce(ctx, sdk.NewTopic(client, viewsTopic, sdk.MessagePack[pageView]()), viewsRate, func() sdk.Record[pageView] {
		page := "/products/" + pick(products...).ID
		return sdk.Record[pageView]{Key: customer(), Value: pageView{Path: pick("/", "/cart", page, page), Country: pick(countries...),
			Referrer: pick("search", "newsletter", "direct"), Millis: 20 + int(40*rand.ExpFloat64())}}
	})
}

func (s *Shop) checkOut(ctx context.Context, client *sdk.Client) error {
	return produce(ctx, sdk.NewTopic(client, ordersTopic, s.orders()), ordersRate, func() sdk.Record[order] {
		p, quantity, now := pick(products...), pick[int32](1, 1, 1, 2, 3), time.Now()
		o := order{ID: now.UnixNano() + rand.Int64N(1e6), Product: p.ID, Quantity: quantity, Cents: p.Cents * int64(quantity),
			Country: pick(countries...), Placed: now, Coupon: pick(nil, nil, nil, new("WINTER10"))}
		return sdk.Record[order]{Key: customer(), Value: o, Headers: []kgo.RecordHeader{{Key: "channel", Value: []byte(pick("web", "app"))}}}
	})
}
