//go:build integration

// Package jetstream compares Troupe's streams with those of a real NATS server.
package jetstream

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe-broker/troupe/tests/broker"
	"github.com/troupe-broker/troupe/tests/long"
)

// startReference starts a NATS server with JetStream in this process.
func startReference(t *testing.T) string {
	dir := t.TempDir()
	s, err := server.NewServer(&server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, NoSigs: true, NoLog: true, JetStream: true, StoreDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() {
		s.Shutdown()
		s.WaitForShutdown()
	})
	if !s.ReadyForConnections(10 * time.Second) {
		t.Fatal("the NATS server does not start")
	}
	// The server removes this directory after its last stream, and may do so while it creates
	// the next.
	if err := os.MkdirAll(filepath.Join(dir, "jetstream", server.DEFAULT_GLOBAL_ACCOUNT, "streams", "kept"), 0o750); err != nil {
		t.Fatal(err)
	}
	return s.ClientURL()
}

func startTroupe(t *testing.T) string {
	_, address := broker.ServeNATS(t)
	return "nats://" + address
}

// client runs operations and describes their results.
type client struct {
	conn     *nats.Conn
	js       jetstream.JetStream
	stream   jetstream.Stream
	consumer jetstream.Consumer
	bucket   jetstream.KeyValue
	unacked  map[uint64]jetstream.Msg
}

func connect(t *testing.T, url string) *client {
	conn, err := nats.Connect(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	return &client{conn: conn, js: js, unacked: map[uint64]jetstream.Msg{}}
}

// outcome is a result without what differs from server to server.
func outcome(err error, format string, values ...any) string {
	var api *jetstream.APIError
	switch {
	case errors.As(err, &api):
		return fmt.Sprintf("error %d", api.ErrorCode)
	case err != nil:
		return "error " + err.Error()
	}
	return fmt.Sprintf(format, values...)
}

// operation is something to do with either server. Its arguments are drawn once for both.
type operation func(ctx context.Context, c *client) string

func draw(r *rand.Rand) (name string, do operation) {
	subject := fmt.Sprintf("s.%d", r.IntN(4))
	sequence := uint64(r.IntN(30))
	switch r.IntN(15) {
	case 0, 1, 2, 3:
		var opts []jetstream.PublishOpt
		name = "publish " + subject
		switch r.IntN(6) {
		case 0:
			id := fmt.Sprint(r.IntN(10))
			opts = append(opts, jetstream.WithMsgID(id))
			name += " id " + id
		case 1:
			opts = append(opts, jetstream.WithExpectLastSequence(sequence))
			name += fmt.Sprint(" expects ", sequence)
		case 2:
			opts = append(opts, jetstream.WithExpectLastSequencePerSubject(sequence))
			name += fmt.Sprint(" expects of its subject ", sequence)
		}
		data := make([]byte, r.IntN(200))
		return name, func(ctx context.Context, c *client) string {
			a, err := c.js.Publish(ctx, subject, data, opts...)
			if err != nil {
				return outcome(err, "")
			}
			return fmt.Sprint(a.Sequence, a.Duplicate)
		}
	case 4:
		return fmt.Sprint("get ", sequence), func(ctx context.Context, c *client) string {
			m, err := c.stream.GetMsg(ctx, sequence)
			if err != nil {
				return outcome(err, "")
			}
			return fmt.Sprint(m.Subject, m.Sequence, len(m.Data))
		}
	case 5:
		filter := []string{subject, "s.*", "s.>", "x"}[r.IntN(4)]
		return "last of " + filter, func(ctx context.Context, c *client) string {
			m, err := c.stream.GetLastMsgForSubject(ctx, filter)
			if err != nil {
				return outcome(err, "")
			}
			return fmt.Sprint(m.Subject, m.Sequence)
		}
	case 6:
		return fmt.Sprint("delete ", sequence), func(ctx context.Context, c *client) string {
			return outcome(c.stream.DeleteMsg(ctx, sequence), "deleted")
		}
	case 7:
		if r.IntN(3) > 0 {
			break
		}
		var opts []jetstream.StreamPurgeOpt
		name = "purge"
		if r.IntN(2) == 0 {
			opts = append(opts, jetstream.WithPurgeSubject(subject))
			name += " " + subject
		}
		if r.IntN(2) == 0 {
			opts = append(opts, jetstream.WithPurgeKeep(2))
			name += " keep 2"
		}
		return name, func(ctx context.Context, c *client) string { return outcome(c.stream.Purge(ctx, opts...), "purged") }
	case 8, 9:
		return "fetch", fetch
	case 10:
		return "acknowledge", acknowledge
	case 11:
		key := fmt.Sprintf("k%d", r.IntN(3))
		switch r.IntN(4) {
		case 0:
			return "delete key " + key, func(ctx context.Context, c *client) string { return outcome(c.bucket.Delete(ctx, key), "deleted") }
		case 1:
			return fmt.Sprint("update key ", key, " from ", sequence), func(ctx context.Context, c *client) string {
				revision, err := c.bucket.Update(ctx, key, []byte("u"), sequence)
				return outcome(err, "%d", revision)
			}
		}
		return "put key " + key, func(ctx context.Context, c *client) string {
			revision, err := c.bucket.Put(ctx, key, []byte("v"))
			return outcome(err, "%d", revision)
		}
	case 12:
		return "keys", func(ctx context.Context, c *client) string {
			keys, err := c.bucket.Keys(ctx)
			slices.Sort(keys)
			return outcome(err, "%v", keys)
		}
	}
	return drawBatch(r)
}

// state describes the stream and its consumer, and counts the messages that are not acknowledged.
func state(ctx context.Context, c *client) (description string, unacked int) {
	i, err := c.stream.Info(ctx, jetstream.WithSubjectFilter(">"), jetstream.WithDeletedDetails(true))
	if err != nil {
		return outcome(err, ""), 0
	}
	k, err := c.consumer.Info(ctx)
	if err != nil {
		return outcome(err, ""), 0
	}
	s := i.State
	if s.LastSeq == 0 {
		// JetStream answers differently after a purge of a stream without messages.
		s.FirstSeq = 0
		s.Deleted = nil
	}
	subjects := ""
	for _, name := range slices.Sorted(maps.Keys(s.Subjects)) {
		subjects += fmt.Sprintf(" %s=%d", name, s.Subjects[name])
	}
	return fmt.Sprintf("%d messages %d to %d, deleted %v,%s; pending %d, delivered %d", s.Msgs, s.FirstSeq, s.LastSeq, s.Deleted, subjects, k.NumPending, k.Delivered.Consumer), k.NumAckPending
}

// fetch gets up to three messages and keeps them.
func fetch(_ context.Context, c *client) string {
	batch, err := c.consumer.FetchNoWait(3)
	if err != nil {
		return outcome(err, "")
	}
	got := ""
	for m := range batch.Messages() {
		place, err := m.Metadata()
		if err != nil {
			return outcome(err, "")
		}
		c.unacked[place.Sequence.Stream] = m
		got += fmt.Sprintf("%s %d %d %d left %d;", m.Subject(), place.Sequence.Stream, place.Sequence.Consumer, place.NumDelivered, place.NumPending)
	}
	return outcome(batch.Error(), "%s", got)
}

// acknowledge acknowledges the first message that was fetched.
func acknowledge(ctx context.Context, c *client) string {
	if len(c.unacked) == 0 {
		return "nothing"
	}
	first := slices.Min(slices.Collect(maps.Keys(c.unacked)))
	m := c.unacked[first]
	delete(c.unacked, first)
	return outcome(m.DoubleAck(ctx), "%d", first)
}

// Random operations have the same results on Troupe and on a NATS server, and lead to the same
// state.
func TestStreamsAnswerLikeJetStream(t *testing.T) {
	t.Parallel()
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for seed := range long.Rounds[uint64](t, 30, 3) {
		r := rand.New(rand.NewPCG(seed, 14))
		config := jetstream.StreamConfig{Name: fmt.Sprint("S", seed), Subjects: []string{"s.*"}, AllowAtomicPublish: seed%10 != 9, AllowRollup: true, MaxMsgsPerSubject: []int64{-1, 1, 3}[r.IntN(3)], MaxMsgs: []int64{-1, -1, 10}[r.IntN(3)],
			Discard: []jetstream.DiscardPolicy{jetstream.DiscardOld, jetstream.DiscardNew}[r.IntN(2)], Retention: []jetstream.RetentionPolicy{jetstream.LimitsPolicy, jetstream.LimitsPolicy, jetstream.WorkQueuePolicy}[r.IntN(3)]}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		for i, c := range servers {
			if err := c.prepare(ctx, config, seed); err != nil {
				t.Fatalf("seed %d, server %d: %v", seed, i, err)
			}
		}
		log := fmt.Sprintf("seed %d, %v, %d messages, %d of a subject, discard %v:\n", seed, config.Retention, config.MaxMsgs, config.MaxMsgsPerSubject, config.Discard)
		purged := false
		for range 60 {
			name, do := draw(r)
			purge := strings.HasPrefix(name, "purge s.") || strings.Contains(name, "Rollup")
			if purge && seed%10 == 0 {
				continue // fetches would differ: these consumers may have few unacknowledged messages
			}
			want, got := do(ctx, servers[0]), do(ctx, servers[1])
			log += fmt.Sprintf("  %s: %s\n", name, want)
			if got != want {
				t.Fatalf("%s  Troupe: %s", log, got)
			}
			purged = purged || purge
			settle(ctx, t, servers, purged, log)
		}
		for _, c := range servers {
			if err := c.js.DeleteStream(ctx, config.Name); err != nil {
				t.Fatal(err)
			}
		}
		cancel()
	}
}

// settle waits until both servers are in the same state. JetStream takes messages that its limits
// remove from a consumer's account a little after its answer. After a purge of one subject, it
// counts the subject's unacknowledged messages as such until their time is over, while Troupe
// forgets them at once.
func settle(ctx context.Context, t *testing.T, servers []*client, purged bool, log string) {
	t.Helper()
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		want, wantUnacked := state(ctx, servers[0])
		got, gotUnacked := state(ctx, servers[1])
		if want == got && (purged || wantUnacked == gotUnacked) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s  JetStream: %s, %d unacknowledged\n  Troupe: %s, %d unacknowledged", log, want, wantUnacked, got, gotUnacked)
		}
	}
}

func (c *client) prepare(ctx context.Context, config jetstream.StreamConfig, seed uint64) (err error) {
	clear(c.unacked)
	c.stream, err = c.js.CreateStream(ctx, config)
	if err != nil {
		return err
	}
	most := 100
	if seed%10 == 0 {
		most = 8 // a fetch above it takes a second
	}
	c.consumer, err = c.stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "d", AckPolicy: jetstream.AckExplicitPolicy, AckWait: time.Hour, MaxAckPending: most})
	if err == nil {
		c.bucket, err = c.js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: fmt.Sprint("b", seed), History: uint8(1 + seed%3)})
	}
	return err
}
