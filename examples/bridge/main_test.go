//go:build integration

package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRun(t *testing.T) {
	broker := embed.Start(t, embed.NATS())
	address, natsAddress := broker.Addrs()[0], broker.NATSURL()
	for round := range 2 { // the second run adds to the stream of the first
		var out strings.Builder
		if err := run(&out, natsAddress, address); err != nil {
			t.Fatalf("%v\n%s", err, &out)
		}
		first := 6 * round // the offset of the run's first record
		for _, want := range []string{
			fmt.Sprintf("NATS publishes  sequence %d, subject shop.order.1: two apples\n", first+1),
			fmt.Sprintf("Kafka reads     offset %d, key order.1: two apples\n", first),
			fmt.Sprintf("Kafka writes    offset %d, key invoice.3: invoice for ten plums\n", first+5),
			fmt.Sprintf("NATS reads      sequence %d, subject shop.invoice.3: invoice for ten plums\n", first+6),
		} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("run %d: no line %q in\n%s", round+1, want, &out)
			}
		}
		t.Log(&out)
	}
}
