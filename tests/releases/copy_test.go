//go:build integration

package releases

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/broker"
)

// TestCopyCheckpoint continues a release's "troupe topic copy", which must repeat no record.
func TestCopyCheckpoint(t *testing.T) {
	const command = "topic copy orders wider --partitions 3"
	write := func(t *testing.T, _ release, dir string) {
		b := startBroker(t, *recordProgram, filepath.Join(dir, "data"))
		clients(b.NewClient).createTopic(t, "orders", 2)
		produceNumbers(t, b, "orders", 0, 10)
		troupe(t, b, command)
		produceNumbers(t, b, "orders", 10, 15)
		stop(t, b)
	}
	withFixture(t, "copy", 6, write, func(t *testing.T, _ release, dir string) {
		b := startBroker(t, thisProgram, filepath.Join(dir, "data"))
		produceNumbers(t, b, "orders", 15, 20)
		troupe(t, b, command)
		got := clients(b.NewClient).values(t, "wider")
		equal(t, "the copy", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(numbers(0, 20))))
		checkLog(t, b.Log())
	})
}

// produceNumbers writes records whose keys and values are numbers.
func produceNumbers(t *testing.T, b *broker.Broker, topic string, from, to int) {
	producer := b.NewClient(t, kgo.DefaultProduceTopic(topic))
	for _, n := range numbers(from, to) {
		produce(t, producer, kgo.KeyStringRecord(n, n))
	}
	producer.Close()
}
