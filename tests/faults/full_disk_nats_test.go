//go:build integration

package faults

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// While the disk is full, NATS clients get an error for each message and can read the stream.
func TestFullDiskWithNATS(t *testing.T) {
	long.Skip(t)
	disk := smallDisk(t, 24<<20)
	b := broker.NewCluster(t, []broker.Place{{Data: filepath.Join(disk, "data"), NATS: true}}, "min.insync.replicas=1").Nodes[0]
	conn, err := nats.Connect(b.NATS)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	s, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S"})
	if err != nil {
		t.Fatal(err)
	}
	last := uint64(0)
	publish := func() error {
		a, err := js.Publish(t.Context(), "S", make([]byte, 20_000))
		if err == nil {
			last = a.Sequence
		}
		return err
	}
	if err := publish(); err != nil {
		t.Fatal(err)
	}
	ballast := filepath.Join(disk, "ballast")
	fill(t, ballast)
	for refused := 0; refused < 10; {
		var refusal *jetstream.APIError
		switch err := publish(); {
		case errors.As(err, &refusal):
			refused++
		case err != nil:
			t.Fatalf("after %d messages and %d refusals: %v", last, refused, err)
		}
	}
	if _, err := s.GetMsg(t.Context(), last); err != nil {
		t.Errorf("the last message cannot be read: %v", err)
	}
	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(20 * time.Second); publish() != nil; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("no message is accepted although there is room")
		}
	}
}
