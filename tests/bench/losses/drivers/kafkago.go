package main

import (
	"context"
	"sync"

	"github.com/segmentio/kafka-go"
)

// runKafkaGo only produces. It is here because its default is acks=0.
func runKafkaGo(ctx context.Context, t task) error {
	writer := &kafka.Writer{Addr: kafka.TCP(t.bootstrap...), Topic: t.name}
	var sends sync.WaitGroup
	for r := range input() {
		message := kafka.Message{Key: []byte(r.key), Value: r.value, Time: r.timestamp}
		sends.Go(func() { report(r.key, writer.WriteMessages(ctx, message)) })
	}
	sends.Wait()
	return writer.Close()
}
