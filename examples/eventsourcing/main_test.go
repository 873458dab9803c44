//go:build integration

package main

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/sdk/embed"
)

func TestRunPrintsWhatTheGuideShows(t *testing.T) {
	guide, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	broker := embed.Start(t, embed.NATS())
	for range 2 {
		var out strings.Builder
		err := run(&out, broker.NATSURL(), broker.Addrs()[0])
		if err != nil || !strings.Contains(string(guide), "```output\n"+out.String()+"```") {
			t.Fatalf("error %v, output:\n%s", err, &out)
		}
	}
}

func TestOneWriterWinsEachVersion(t *testing.T) {
	stores := connect(t, embed.Start(t, embed.NATS(), embed.Nodes(3)), 8)
	for round := range 20 { // the first round competes for a new account
		a := load(t, stores[0], "anna")
		var winners atomic.Int64
		var writers sync.WaitGroup
		for _, s := range stores {
			writers.Go(func() {
				if err := s.append(t.Context(), a, event{Amount: 1}); err == nil {
					winners.Add(1)
				} else if !errors.Is(err, errConflict) {
					t.Error(err)
				}
			})
		}
		writers.Wait()
		if winners.Load() != 1 || a.balance != int64(round) {
			t.Fatalf("round %d has %d winners at a balance of %d", round, winners.Load(), a.balance)
		}
	}
}

func TestFailoverOverdrawsNothing(t *testing.T) {
	// The funds are no multiple of the writers, so even writers in lockstep compete for the rest.
	const funds, commandsEach = 31, 10
	cluster := embed.Start(t, embed.NATS(), embed.Nodes(3))
	stores := connect(t, cluster, 6)
	if err := resend(stores[0], command{"salary", "anna", funds}); err != nil {
		t.Fatal(err)
	}
	results := make(chan error)
	for writer, s := range stores {
		go func() {
			for i := range commandsEach {
				results <- resend(s, command{strconv.Itoa(writer*commandsEach + i), "anna", -1})
			}
		}()
	}
	accepted := 0
	for i := range len(stores) * commandsEach {
		if err := <-results; err == nil {
			accepted++
		} else if !errors.Is(err, errInsufficientFunds) {
			t.Error(err)
		}
		if i == funds/3 {
			cluster.KillLeader("accounts", 0)
		}
	}
	if stored := len(cluster.ReadAll("accounts")) - 1; accepted != funds || stored != funds {
		t.Errorf("%d withdrawals were accepted and %d stored, want %d", accepted, stored, funds)
	}
}

func TestScopeOfTheCheck(t *testing.T) {
	broker := embed.Start(t, embed.NATS())
	s := connect(t, broker, 1)[0]
	for _, a := range []*account{load(t, s, "anna"), load(t, s, "ben")} {
		if err := s.append(t.Context(), a, event{Amount: 1}); err != nil {
			t.Errorf("different accounts conflict: %v", err)
		}
	}
	if _, err := s.load(t.Context(), "*"); err == nil {
		t.Error("a wildcard was accepted as an account")
	}
	broker.Write("accounts", kgo.KeyStringRecord("anna", `{"amount": -5}`))
	if got := load(t, s, "anna").balance; got != -4 {
		t.Errorf("the balance after a Kafka producer's unchecked write is %d", got)
	}
}

func TestAnIDNamesOneCommand(t *testing.T) {
	s := connect(t, embed.Start(t, embed.NATS()), 1)[0]
	for i, c := range []command{{"pay", "anna", 100}, {"pay", "anna", -50}, {"", "anna", 1}, {"\xff", "anna", 1}} {
		if err := s.handle(t.Context(), c); (err == nil) != (i == 0) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if got := load(t, s, "anna").balance; got != 100 {
		t.Errorf("the balance is %d", got)
	}
}

// connect opens the same store over several connections.
func connect(t *testing.T, cluster *embed.Cluster, count int) (stores []*store) {
	t.Helper()
	for range count {
		conn, err := nats.Connect(cluster.NATSURL())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		s, err := openStore(t.Context(), conn, "accounts", len(cluster.Addrs()))
		if err != nil {
			t.Fatal(err)
		}
		stores = append(stores, s)
	}
	return stores
}

func load(t *testing.T, s *store, name string) *account {
	t.Helper()
	a, err := s.load(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// resend sends a command until its outcome is known, for up to a minute.
func resend(s *store, c command) error {
	deadline := time.Now().Add(time.Minute)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		err := s.handle(ctx, c)
		cancel()
		if err == nil || errors.Is(err, errInsufficientFunds) || time.Now().After(deadline) {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}
