package ledger

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/chaos"
)

// TestLedgerUnderChaos runs three copies of the service, while they and the brokers fail.
func TestLedgerUnderChaos(t *testing.T) {
	chaos.Run(t, chaos.Plan{Seeds: 5, Faults: 5}, func(t *testing.T, c *chaos.Cluster) {
		c.CreateTopic("payments", 3)

		// The database is declared outside of the service, so it outlives the copies.
		known, booked := map[string]bool{}, []string{}
		service := c.Serve("ledger", 3, func(ctx context.Context, me *chaos.Copy) error {
			client, err := me.Connect(ctx)
			if err != nil {
				return err
			}
			defer client.Close()
			return Run(ctx, client, func(id string, _ int) error {
				return me.Do(func() {
					if !known[id] {
						known[id] = true
						booked = append(booked, id)
					}
				})
			})
		})

		var paid []string
		for i := range 100 {
			paid = append(paid, fmt.Sprint("payment ", i))
			c.Write("payments", kgo.KeyStringRecord(paid[i], "250"))
			time.Sleep(200 * time.Millisecond)
		}

		c.Heal()
		c.AwaitGroup("ledger")
		service.StopAll()
		chaos.NothingLost(t, paid, booked)
		chaos.NothingTwice(t, booked)
	})
}
