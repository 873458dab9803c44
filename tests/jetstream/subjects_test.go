//go:build integration

package jetstream

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// A mirror that becomes a stream of its own keeps its messages and their subjects.
func TestMirrorGetsSubjects(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	compare(t, "subjects", []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}, func(c *client) (subjects string) {
		if has, _ := c.conn.ConnectedServerJetStream(); !has {
			t.Error("the server's information says that it has no JetStream")
		}
		if _, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "O", Subjects: []string{"o.*"}}); err != nil {
			t.Fatal(err)
		}
		mirror, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "M", Mirror: &jetstream.StreamSource{Name: "O"}, MirrorDirect: true})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.js.Publish(ctx, "o.1", nil); err != nil {
			t.Fatal(err)
		}
		for mirror.CachedInfo().State.Msgs == 0 {
			time.Sleep(5 * time.Millisecond)
			if _, err := mirror.Info(ctx); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.js.UpdateStream(ctx, jetstream.StreamConfig{Name: "M", Subjects: []string{"m.*"}, MirrorDirect: true}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.js.Publish(ctx, "m.2", nil); err != nil {
			t.Fatal(err)
		}
		for sequence := range uint64(2) {
			m, err := mirror.GetMsg(ctx, sequence+1)
			if err != nil {
				t.Fatal(err)
			}
			subjects += m.Subject + " "
		}
		info, err := mirror.Info(ctx, jetstream.WithSubjectFilter(">"))
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(subjects, info.State.Subjects)
	})
}
