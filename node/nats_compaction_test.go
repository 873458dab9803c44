package node

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/tests/long"
)

// Compaction removes the records of messages that are deleted, or that a history has no room for.
// The other records stay for both kinds of clients, also after a restart.
func TestCompactionRemovesDeletedMessages(t *testing.T) {
	long.Skip(t)
	for _, history := range []int64{-1, 1, 2} {
		t.Run(fmt.Sprint("history ", history), func(t *testing.T) {
			data, ctx := t.TempDir(), t.Context()
			settings := []string{"log.segment.bytes=1000", "log.cleaner.backoff.ms=10", "log.cleaner.delete.retention.ms=200", "log.segment.delete.delay.ms=0"}
			n, conn, js := startNATS(t, data, settings...)
			defer func() {
				conn.Close()
				n.Close()
			}()
			s := must[jetstream.Stream](t)(js.CreateStream(ctx, jetstream.StreamConfig{Name: "s", Subjects: []string{"s.*"}, MaxMsgsPerSubject: history}))
			publish := func(key, value string) {
				must[*jetstream.PubAck](t)(js.Publish(ctx, "s."+key, []byte(value)))
			}
			publish("first", "kept")
			publish("private", "secret")
			for i := range 100 {
				publish("often", fmt.Sprintf("revision %03d", i))
			}
			publish("last", strings.Repeat("x", 850)) // it has a segment of its own
			if err := s.DeleteMsg(ctx, 2); err != nil {
				t.Fatal(err)
			}

			want := []int64{0}
			for offset := int64(2); offset <= 102; offset++ {
				if history < 0 || offset >= 102-history {
					want = append(want, offset)
				}
			}
			gone := func() bool {
				return !logsHave(t, data, "secret") && (history < 0 || !logsHave(t, data, fmt.Sprintf("revision %03d", 99-history)))
			}
			for end := time.Now().Add(30 * time.Second); !gone(); time.Sleep(50 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatal("the records are still on disk")
				}
				must[*jetstream.StreamInfo](t)(s.Info(ctx)) // an idle stream looks only every ten seconds
			}
			if got := offsetsOf(t, n, "s", 102); !slices.Equal(got, want) {
				t.Errorf("Kafka's clients read %v, want %v", got, want)
			}

			stopNATS(t, n, conn)
			n, conn, js = startNATS(t, data, settings...)
			s = must[jetstream.Stream](t)(js.Stream(ctx, "s"))
			if state := s.CachedInfo().State; state.Msgs != uint64(len(want)) || state.LastSeq != 103 {
				t.Errorf("after a restart: %+v, want %d messages", state, len(want))
			}
			for _, offset := range want {
				must[*jetstream.RawStreamMsg](t)(s.GetMsg(ctx, uint64(offset)+1))
			}
		})
	}
}

// logsHave reports whether a segment has a text. Compaction may remove files meanwhile.
func logsHave(t *testing.T, data, text string) (found bool) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(data, "topics"), func(path string, _ fs.DirEntry, err error) error {
		if strings.Contains(filepath.Base(path), ".log") {
			content, err := os.ReadFile(path)
			found = found || err != nil || bytes.Contains(content, []byte(text))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// offsetsOf reads a topic with one partition up to an offset.
func offsetsOf(t *testing.T, n *Node, topic string, last int64) (all []int64) {
	t.Helper()
	client := must[*kgo.Client](t)(kgo.NewClient(kgo.SeedBrokers(n.Kafka()), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())))
	defer client.Close()
	for !slices.Contains(all, last) {
		fetches := client.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { all = append(all, r.Offset) })
	}
	return all
}

// The duplicate window survives a restart although its messages are gone.
func TestIDsOfRemovedMessagesSurviveRestart(t *testing.T) {
	long.Skip(t)
	data, ctx := t.TempDir(), t.Context()
	n, conn, js := startNATS(t, data)
	must[jetstream.Stream](t)(js.CreateStream(ctx, jetstream.StreamConfig{Name: "s", MaxMsgs: 1}))
	for _, id := range []string{"", "first", "second"} {
		must[*jetstream.PubAck](t)(js.Publish(ctx, "s", nil, jetstream.WithMsgID(id)))
	}
	for end := time.Now().Add(30 * time.Second); offsetsOf(t, n, "s", 2)[0] == 0; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the log still begins with the message without an id")
		}
	}
	stopNATS(t, n, conn)

	n, conn, js = startNATS(t, data)
	defer n.Close()
	defer conn.Close()
	if ack := must[*jetstream.PubAck](t)(js.Publish(ctx, "s", nil, jetstream.WithMsgID("first"))); !ack.Duplicate || ack.Sequence != 2 {
		t.Errorf("a duplicate got %+v", ack)
	}
}
