package demo

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/internal/client/delay"
	"github.com/troupe-broker/troupe/sdk"
)

// declinedEvery is the distance between two orders of a partition that cannot be paid.
const declinedEvery = 100

// bill returns a member of the group that makes a payment of each order, exactly once. A few cards
// are declined, and their orders become dead letters.
func (s *Shop) bill(member string) service {
	return func(ctx context.Context, client *sdk.Client) error {
		payments := sdk.NewTopic(client, paymentsTopic, s.payments())
		group := sdk.NewGroup(client, "billing", s.orders(), ordersTopic)
		group.TransactionalID = member
		return group.Transact(ctx, func(tx context.Context, r sdk.Record[order]) error {
			if r.Offset%declinedEvery == 1 {
				return sdk.Final(errors.New(pick("the card was declined", "the card has expired")))
			}
			return payments.Produce(tx, r.Key, payment{r.Value.ID, r.Value.Cents, pick("card", "card", "invoice", "wallet"), r.Value.Country})
		})
	}
}

// ship makes a shipment of each payment, and notifies the customer over NATS.
func (s *Shop) ship(ctx context.Context, client *sdk.Client) error {
	encoder, err := s.shipmentEncoder(ctx)
	if err != nil {
		return err
	}
	shipments := sdk.NewTopic(client, shipmentsTopic, sdk.Bytes())
	return sdk.NewGroup(client, "shipping", s.payments(), paymentsTopic).Consume(ctx, func(ctx context.Context, r sdk.Record[payment]) error {
		p, carrier := r.Value, pick("POST", "COURIER", "PICKUP")
		value, err := encoder.Encode(fmt.Appendf(nil, `{"order":"%d","carrier":%q,"country":%q}`, p.Order, carrier, p.Country))
		if err != nil {
			return sdk.Final(err)
		}
		if err := shipments.Produce(ctx, r.Key, value); err != nil {
			return err
		}
		return s.nats.Publish(mailStream+".shipped."+p.Country, fmt.Appendf(nil, "Your order %d is on its way.", p.Order))
	})
}

// lagMax is the lag at which the lagging consumer catches up, before retention removes its records.
const lagMax = 10 * time.Minute

// analyse is the lagging consumer: it handles half as many page views as arrive.
func (s *Shop) analyse(ctx context.Context, client *sdk.Client) error {
	group := sdk.NewGroup(client, "analytics", sdk.Bytes(), viewsTopic)
	group.Parallel = 1
	var hurryUntil time.Time
	return group.Consume(ctx, func(ctx context.Context, r sdk.Record[[]byte]) error {
		if time.Since(r.Time) > lagMax {
			hurryUntil = time.Now()
		}
		if r.Time.After(hurryUntil) {
			delay.For(ctx, 2*time.Second/viewsRate)
		}
		return nil
	})
}

// reportSales is the stream processor: it joins each order with the table of products, exactly
// once. It does not use package streams, whose database would add to the memory of every node.
func (s *Shop) reportSales(ctx context.Context, client *sdk.Client) error {
	table, err := sdk.NewTopic(client, productsTopic, sdk.JSON[product]()).Table(ctx)
	if err != nil {
		return err
	}
	defer table.Close()
	sales := sdk.NewTopic(client, salesTopic, sdk.JSON[sale]())
	group := sdk.NewGroup(client, "sales-report", s.orders(), ordersTopic)
	group.TransactionalID = "sales-report"
	return group.Transact(ctx, func(tx context.Context, r sdk.Record[order]) error {
		p, isKnown := table.Get(r.Value.Product)
		if !isKnown {
			return sdk.Final(errors.New("the product is unknown"))
		}
		return sales.Produce(tx, p.ID, sale{Product: p.Name, Items: r.Value.Quantity, Cents: r.Value.Cents, Country: r.Value.Country})
	})
}

// mail is a client of JetStream: it acknowledges notifications, and keeps a bucket up to date.
func (s *Shop) mail(ctx context.Context, _ *sdk.Client) error {
	js, err := jetstream.New(s.nats)
	if err != nil {
		return err
	}
	consumer, err := js.CreateOrUpdateConsumer(ctx, mailStream, jetstream.ConsumerConfig{Durable: "mailer"})
	if err != nil {
		return err
	}
	// A message whose acknowledgement fails is delivered again.
	consuming, err := consumer.Consume(func(m jetstream.Msg) { _ = m.Ack() })
	if err != nil {
		return err
	}
	defer consuming.Stop()
	stock, err := js.KeyValue(ctx, stockBucket)
	for err == nil && delay.For(ctx, time.Second) {
		_, err = stock.PutString(ctx, pick(products...).ID, strconv.Itoa(20+rand.IntN(200)))
	}
	return err
}
