package main

import (
	"context"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

func runSarama(ctx context.Context, t task) error {
	config := sarama.NewConfig()
	// These two only let the application see results.
	config.Producer.Return.Successes = true
	config.Consumer.Return.Errors = true
	if t.role == "watch" {
		config.Metadata.RefreshFrequency = refresh
	}
	client, err := sarama.NewClient(t.bootstrap, config)
	if err != nil {
		return err
	}
	defer client.Close()
	switch t.role {
	case "produce":
		return produceWithSarama(client, t.name)
	case "assign":
		return assignWithSarama(ctx, client, t.name)
	case "alter":
		return alterWithSarama(client, t.name)
	}
	return consumeWithSarama(ctx, client, t.name)
}

func produceWithSarama(client sarama.Client, topic string) error {
	producer, err := sarama.NewAsyncProducerFromClient(client)
	if err != nil {
		return err
	}
	var sends sync.WaitGroup
	go func() {
		for {
			select {
			case sent := <-producer.Successes():
				report(sent.Metadata.(string), nil)
			case err := <-producer.Errors():
				report("", err)
			}
			sends.Done()
		}
	}()
	for r := range input() {
		sends.Add(1)
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(r.key),
			Value: sarama.ByteEncoder(r.value), Timestamp: r.timestamp, Metadata: r.key}
	}
	sends.Wait() // Closing the producer earlier would fail the records that it has not dispatched.
	return nil
}

func assignWithSarama(ctx context.Context, client sarama.Client, topic string) error {
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return err
	}
	partition, err := consumer.ConsumePartition(topic, 0, client.Config().Consumer.Offsets.Initial)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, partition.AsyncClose)
	go reportAll(partition.Errors())
	for message := range partition.Messages() {
		handle(message.Value)
	}
	<-ctx.Done()
	return nil
}

func alterWithSarama(client sarama.Client, topic string) error {
	admin, err := sarama.NewClusterAdminFromClient(client)
	if err != nil {
		return err
	}
	settings := map[string]*string{"max.message.bytes": new("5000000")}
	report(topic, admin.AlterConfig(sarama.TopicResource, topic, settings, false))
	return nil
}

func consumeWithSarama(ctx context.Context, client sarama.Client, name string) error {
	group, err := sarama.NewConsumerGroupFromClient(name, client)
	if err != nil {
		return err
	}
	go reportAll(group.Errors())
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{name}, claimHandler{}); err != nil {
			report("", err)
			time.Sleep(time.Second)
		}
	}
	return group.Close()
}

func reportAll[E error](errors <-chan E) {
	for err := range errors {
		report("", err)
	}
}

// claimHandler marks each record after handling it, as Sarama's examples do.
type claimHandler struct{}

func (claimHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (claimHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		handle(message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}
