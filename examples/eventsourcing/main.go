// Command eventsourcing stores bank accounts as events. The broker refuses the second of two
// concurrent withdrawals, and a replay rebuilds the balances. README.md explains it:
//
//	go run ./cmd/troupe server --nats 127.0.0.1:4222 &
//	go run ./examples/eventsourcing
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe-broker/troupe/sdk"
)

func main() {
	natsAddress := flag.String("nats", "127.0.0.1:4222", "the broker's address for NATS clients")
	address := flag.String("bootstrap", "127.0.0.1:9092", "the broker's address for Kafka clients")
	flag.Parse()
	if err := run(os.Stdout, *natsAddress, *address); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(out io.Writer, natsAddress, address string) error {
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	// By default, the client closes for good after an outage of two minutes.
	conn, err := nats.Connect(natsAddress, nats.MaxReconnects(-1))
	if err != nil {
		return fmt.Errorf("connect to %s, where the server needs --nats: %w", natsAddress, err)
	}
	defer conn.Close()
	client, err := sdk.Connect(ctx, address)
	if err != nil {
		return err
	}
	defer client.Close()
	// Each run has its own stream, so the example can run again.
	name := "accounts-" + strconv.FormatInt(time.Now().UnixNano(), 36)
	accounts, err := openStore(ctx, conn, name, 1)
	if err != nil {
		return err
	}
	// The salary is sent twice, as after a timeout, and counts once.
	for _, c := range []command{{"salary", "anna", 100}, {"gift", "ben", 50}, {"salary", "anna", 100}} {
		if err := accounts.handle(ctx, c); err != nil {
			return err
		}
	}
	events := sdk.NewTopic(client, name, sdk.JSON[event]())
	if err := printBalances(ctx, out, events); err != nil {
		return err
	}
	if err := withdrawTwice(ctx, out, accounts); err != nil {
		return err
	}
	return printBalances(ctx, out, events)
}

// withdrawTwice interleaves two withdrawals: the rent is paid after the purchase of a bike has
// passed its check, and before its event is appended.
func withdrawTwice(ctx context.Context, out io.Writer, accounts *store) error {
	bike := command{"bike", "anna", -80}
	stale, err := accounts.load(ctx, "anna")
	if err != nil {
		return err
	}
	bought, err := stale.decide(bike)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "bike: 80 is covered by a balance of %d\n", stale.balance)
	if err := accounts.handle(ctx, command{"rent", "anna", -70}); err != nil {
		return err
	}
	fmt.Fprintln(out, "rent: 70 is withdrawn meanwhile")
	err = accounts.append(ctx, stale, bought)
	if !errors.Is(err, errConflict) {
		return fmt.Errorf("expected a conflict, got %v", err)
	}
	fmt.Fprintln(out, "bike: refused by the broker:", err)
	err = accounts.handle(ctx, bike)
	if !errors.Is(err, errInsufficientFunds) {
		return fmt.Errorf("expected insufficient funds, got %v", err)
	}
	fmt.Fprintln(out, "bike: refused on retry:", err)
	return nil
}

// printBalances builds a projection from scratch, by replaying all events with a Kafka client.
func printBalances(ctx context.Context, out io.Writer, events *sdk.Topic[event]) error {
	balances := map[string]int64{}
	count := 0
	for r, err := range events.Read(ctx, sdk.ReadOptions{UntilEnd: true}) {
		if err != nil {
			return err
		}
		balances[r.Key] += r.Value.Amount
		count++
	}
	fmt.Fprintf(out, "replayed %d events: %v\n", count, balances)
	return nil
}
