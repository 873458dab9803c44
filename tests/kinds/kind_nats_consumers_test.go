//go:build integration

package kinds

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

const natsDurable = "worker"

func init() {
	const promise = "Each message is delivered or still waits. An acknowledged one is gone, and does not return."
	register(natsConsumerKind("interest", "NATS interest stream", promise, jetstream.InterestPolicy, 5, 0),
		natsConsumerKind("workqueue", "NATS work queue", promise, jetstream.WorkQueuePolicy, 5, 0),
		natsConsumerKind("durable", "NATS durable consumer",
			"The consumer skips no message, and repeats none that it has acknowledged.", jetstream.LimitsPolicy, 2))
}

// natsConsumerKind has a stream for each backlog. Waiting messages show a loss, and a stream
// without any moves its start at once.
func natsConsumerKind(name, title, promise string, retention jetstream.RetentionPolicy, backlogs ...int) kind {
	var topics []string
	if retention != jetstream.LimitsPolicy { // such a stream would become several, with other names
		topics = []string{fmt.Sprint(strings.ToUpper(name), backlogs[0])}
	}
	return kind{name: name, title: title, promise: promise, topics: topics, build: func(s *site) workload {
		c := &natsConsumers{natsClient: natsClient{site: s}, retention: retention}
		for _, backlog := range backlogs {
			stream := fmt.Sprint(strings.ToUpper(name), backlog)
			c.streams = append(c.streams, stream)
			c.flows = append(c.flows, &natsFlow{deliveries{ledger: s.newLedger()}, stream, backlog})
		}
		return c
	}}
}

type natsConsumers struct {
	natsClient
	retention jetstream.RetentionPolicy
	flows     []*natsFlow
	steps     int
}

// natsFlow is a stream whose consumer stays behind by a backlog.
type natsFlow struct {
	deliveries
	stream  string
	backlog int
}

func (c *natsConsumers) create(ctx context.Context) error {
	return c.administer(ctx, func(ctx context.Context, name string) error {
		config := jetstream.StreamConfig{Name: name, Retention: c.retention, Replicas: natsReplicas}
		stream, err := c.js.CreateStream(ctx, config)
		if err == nil {
			_, err = stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: natsDurable, AckWait: natsPatience})
		}
		return err
	})
}

func (c *natsConsumers) step(ctx context.Context) error {
	f := c.flows[c.steps%len(c.flows)]
	c.steps++
	if err := f.record(func(id int) error {
		_, err := c.publish(ctx, f.stream, id)
		return err
	}); err != nil {
		return err
	}
	_, err := c.consume(ctx, f)
	return err
}

// consume acknowledges messages until only the backlog waits, or none arrives.
func (c *natsConsumers) consume(ctx context.Context, f *natsFlow) (jetstream.Consumer, error) {
	consumer, err := c.js.Consumer(context.WithoutCancel(ctx), f.stream, natsDurable)
	for err == nil && len(f.waiting()) > f.backlog {
		err = f.takeNext(ctx, consumer)
	}
	return consumer, err
}

func (f *natsFlow) takeNext(ctx context.Context, consumer jetstream.Consumer) error {
	asked := time.Now()
	m, err := consumer.Next(jetstream.FetchMaxWait(time.Second))
	if err != nil {
		return errors.Join(err, listError("acknowledged but not delivered", f.waiting()))
	}
	id, _ := strconv.Atoi(string(m.Data()))
	f.take(id, asked)
	ctx, cancel := context.WithTimeout(ctx, natsPatience)
	defer cancel()
	err = m.DoubleAck(ctx)
	if err == nil {
		f.finish(id, asked)
	}
	return err
}

func (c *natsConsumers) check(ctx context.Context) error {
	for _, f := range c.flows {
		if _, err := f.delivered(); err != nil {
			return err
		}
		if err := c.checkFlow(ctx, f); err != nil {
			return fmt.Errorf("%s: %w", f.stream, err)
		}
	}
	return nil
}

func (c *natsConsumers) checkFlow(ctx context.Context, f *natsFlow) error {
	consumer, err := c.consume(ctx, f)
	if err != nil {
		return err
	}
	info, err := consumer.Info(ctx)
	if err != nil {
		return err
	}
	keepsAll, from := c.retention == jetstream.LimitsPolicy, uint64(1)
	if keepsAll {
		from = info.AckFloor.Stream + 1
	}
	messages, err := c.messages(ctx, f.stream, from)
	if err != nil {
		return err
	}
	stored := slices.Sorted(maps.Values(messages))
	if at := slices.IndexFunc(stored, f.isFinished); at >= 0 && !keepsAll {
		return fmt.Errorf("%d is acknowledged, but still in the stream", stored[at])
	}
	if pending, waiting := int(info.NumPending)+info.NumAckPending, f.waiting(); pending < len(waiting) {
		return fmt.Errorf("the consumer has %d messages left, so some of %v are missing", pending, waiting)
	}
	seen, err := f.delivered()
	return errors.Join(err, f.atLeastOnce(append(seen, stored...)))
}

// plantLoss keeps the messages of a stream with limits, and has its consumer skip them.
func (c *natsConsumers) plantLoss(ctx context.Context) error {
	if c.retention != jetstream.LimitsPolicy {
		return c.natsClient.plantLoss(ctx)
	}
	return c.administer(ctx, func(ctx context.Context, stream string) error {
		_ = c.js.DeleteConsumer(ctx, stream, natsDurable) // otherwise the creation fails
		_, err := c.js.CreateConsumer(ctx, stream,
			jetstream.ConsumerConfig{Durable: natsDurable, DeliverPolicy: jetstream.DeliverNewPolicy})
		return err
	})
}
