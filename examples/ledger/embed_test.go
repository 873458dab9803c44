package ledger

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk"
	"github.com/troupe-broker/troupe/sdk/embed"
)

// TestLedger writes the service's input, waits for it, and looks at its output.
func TestLedger(t *testing.T) {
	broker := embed.Start(t)
	broker.Write("payments", kgo.KeyStringRecord("first", "250"), kgo.KeyStringRecord("second", "100"))
	client, err := sdk.Connect(t.Context(), strings.Join(broker.Addrs(), ","))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	var balance atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() {
		ended <- Run(ctx, client, func(_ string, cents int) error {
			balance.Add(int64(cents))
			return nil
		})
	}()

	broker.AwaitGroup("ledger")
	stop()
	if err := <-ended; err != nil || balance.Load() != 350 {
		t.Errorf("the balance is %d, want 350: %v", balance.Load(), err)
	}
}
