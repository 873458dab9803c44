//go:build integration

package streams

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

// TestFailoverKeepsMessages checks that a new leader has exactly the messages of the old one, in
// streams where deletions have made room below a limit.
func TestFailoverKeepsMessages(t *testing.T) {
	for name, test := range map[string]struct {
		config jetstream.StreamConfig
		// steps are published messages (0) and the sequences of deleted ones.
		steps, want []uint64
	}{
		"messages":      {jetstream.StreamConfig{MaxMsgs: 2}, []uint64{0, 0, 2, 0, 3, 0}, []uint64{1, 4}},
		"bytes":         {jetstream.StreamConfig{MaxBytes: 100, Discard: jetstream.DiscardNew}, []uint64{0, 0, 2, 0, 3, 0}, []uint64{1, 4}},
		"history":       {jetstream.StreamConfig{MaxMsgsPerSubject: 2}, []uint64{0, 0, 2, 0}, []uint64{1, 3}},
		"deleted later": {jetstream.StreamConfig{MaxMsgs: 3}, []uint64{0, 0, 0, 0, 0, 4}, []uint64{3, 5}},
	} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t)
			config := test.config
			config.Name = topic
			config.Replicas = 3
			must(c.jetStream(t, 1).CreateStream(t.Context(), config))
			leader := c.leader(t, topic)
			js := c.jetStream(t, leader%3+1)
			s := must(js.Stream(t.Context(), topic))
			for _, step := range test.steps {
				if step == 0 {
					must(js.Publish(t.Context(), topic, nil))
				} else if err := s.DeleteMsg(t.Context(), step); err != nil {
					t.Fatal(err)
				}
			}
			same := func(ctx context.Context) error { return hasMessages(ctx, s, test.want) }
			eventually(t, same)
			c.Node(leader).Kill()
			eventually(t, same)
		})
	}
}

// hasMessages returns an error unless a stream has exactly these sequences.
func hasMessages(ctx context.Context, s jetstream.Stream, want []uint64) error {
	info, err := s.Info(ctx, jetstream.WithDeletedDetails(true))
	if err != nil {
		return err
	}
	var got []uint64
	for sequence := info.State.FirstSeq; sequence <= info.State.LastSeq; sequence++ {
		if !slices.Contains(info.State.Deleted, sequence) {
			got = append(got, sequence)
		}
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("the stream has %v, want %v", got, want)
	}
	return nil
}
