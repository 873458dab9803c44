//go:build integration

package jetstream

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// fillAndShow makes streams, publishes without waiting for acknowledgements, and returns what the
// streams then say about themselves. late: a moment later.
func (c *client) fillAndShow(ctx context.Context, t *testing.T, late bool) (lines []string) {
	for i, config := range []jetstream.StreamConfig{
		{Storage: jetstream.FileStorage, FirstSeq: 3_000_000_000},
		{Storage: jetstream.MemoryStorage, AllowMsgTTL: true, Metadata: map[string]string{"owner": "me"}},
		{Storage: jetstream.FileStorage, MaxBytes: 10_000, AllowAtomicPublish: true},
	} {
		config.Name = fmt.Sprint("S", i)
		config.Subjects = []string{fmt.Sprint("s", i, ".>")}
		stream, err := c.js.CreateStream(ctx, config)
		if err != nil {
			t.Fatal(err)
		}
		for j := range 1000 {
			m := nats.NewMsg(fmt.Sprint("s", i, ".", j%7))
			m.Data = make([]byte, j%50)
			if j%3 == 0 {
				m.Header.Set("Number", fmt.Sprint(j))
			}
			if err := c.conn.PublishMsg(m); err != nil {
				t.Fatal(err)
			}
		}
		info, err := stream.Info(ctx)
		for late && err == nil && info.State.LastSeq < max(config.FirstSeq, 1)+999 {
			info, err = stream.Info(ctx)
		}
		if err != nil {
			t.Fatal(err)
		}
		s, shown := info.State, info.Config.Metadata
		if shown["_nats.ver"] == "" || shown["_nats.level"] == "" {
			t.Errorf("the metadata %v does not tell the server's version and level", shown)
		}
		lines = append(lines, fmt.Sprint(s.Msgs, s.Bytes, s.FirstSeq, s.LastSeq, s.NumSubjects, shown["owner"], shown["_nats.req.level"]))
		if _, err := c.js.UpdateStream(ctx, info.Config); err != nil { // with the server's metadata
			t.Error(err)
		}
	}
	return lines
}

// A stream counts its messages and their bytes as a NATS server does. Unlike there, it has
// everything that a client has sent before it asks.
func TestStateIsTheSame(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	want := connect(t, startReference(t)).fillAndShow(ctx, t, true)
	if got := connect(t, startTroupe(t)).fillAndShow(ctx, t, false); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
