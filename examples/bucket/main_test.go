//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	broker := embed.Start(t, embed.NATS())
	address, natsAddress := broker.Addrs()[0], broker.NATSURL()
	for range 2 { // the second run changes the bucket of the first
		var out strings.Builder
		if err := run(&out, natsAddress, address); err != nil {
			t.Fatalf("%v\n%s", err, &out)
		}
		want := `NATS puts      apple=0.50 and pear=0.70 into the bucket prices
Kafka reads    apple=0.50 from the topic KV_prices
Kafka reads    pear=0.70 from the topic KV_prices
Kafka writes   pear=0.65 and a tombstone for apple
NATS watches   pear=0.65
NATS watches   apple is deleted
NATS lists     [pear]
`
		if out.String() != want {
			t.Errorf("output\n%s\nwant\n%s", &out, want)
		}
	}
}
