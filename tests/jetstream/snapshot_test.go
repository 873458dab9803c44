//go:build integration

package jetstream

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// saved is what `nats stream backup` stores.
type saved struct {
	Config json.RawMessage `json:"config"`
	State  json.RawMessage `json:"state"`
	data   []byte
}

// backUp gets a backup of a stream, as `nats stream backup` does.
func (c *client) backUp(ctx context.Context, t *testing.T, stream string) saved {
	inbox := c.conn.NewInbox()
	answer, err := c.conn.RequestWithContext(ctx, "$JS.API.STREAM.SNAPSHOT."+stream, fmt.Appendf(nil, `{"deliver_subject":%q,"chunk_size":2000,"window_size":4000}`, inbox))
	if err != nil {
		t.Fatal(err)
	}
	refuseError(t, answer.Data)
	sub, err := c.conn.SubscribeSync(inbox) // the command line does so only now, too
	if err != nil {
		t.Fatal(err)
	}
	var b saved
	if err := json.Unmarshal(answer.Data, &b); err != nil {
		t.Fatal(err)
	}
	for {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if len(m.Data) == 0 {
			if status := m.Header.Get("Status"); status != "204" && status != "" {
				t.Fatalf("the backup ends with %v", m.Header)
			}
			return b
		}
		b.data = append(b.data, m.Data...)
		if m.Reply != "" {
			if err := m.Respond(nil); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// restore makes a stream from a backup, and returns the answer to the last chunk.
func (c *client) restore(ctx context.Context, t *testing.T, stream string, b saved) []byte {
	request, err := json.Marshal(b)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := c.conn.RequestWithContext(ctx, "$JS.API.STREAM.RESTORE."+stream, request)
	if err != nil {
		t.Fatal(err)
	}
	refuseError(t, answer.Data)
	var r struct {
		To string `json:"deliver_subject"`
	}
	if err := json.Unmarshal(answer.Data, &r); err != nil {
		t.Fatal(err)
	}
	for chunk := range slices.Chunk(b.data, 3000) {
		answer, err = c.conn.RequestWithContext(ctx, r.To, chunk)
		if err != nil {
			t.Fatal(err)
		}
		if len(answer.Data) > 0 {
			return answer.Data
		}
	}
	answer, err = c.conn.RequestWithContext(ctx, r.To, nil)
	if err != nil {
		t.Fatal(err)
	}
	return answer.Data
}

func refuseError(t *testing.T, answer []byte) {
	t.Helper()
	if bytes.Contains(answer, []byte(`"error":`)) {
		t.Fatalf("%s", answer)
	}
}

// fill makes a stream with messages, gaps, and a consumer that has not acknowledged everything.
func (c *client) fill(ctx context.Context, t *testing.T, config jetstream.StreamConfig) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var err error
	c.stream, err = c.js.CreateStream(ctx, config)
	check(err)
	for i := range 200 { // several megabytes, and several messages in a batch
		m := nats.NewMsg(fmt.Sprint("s.", i%7))
		m.Data = bytes.Repeat([]byte{byte(i)}, i*150)
		m.Header.Set("Number", fmt.Sprint(i))
		_, err := c.js.PublishMsgAsync(m)
		check(err)
	}
	<-c.js.PublishAsyncComplete()
	check(c.stream.Purge(ctx, jetstream.WithPurgeSequence(5)))
	check(c.stream.DeleteMsg(ctx, 50))
	check(c.stream.DeleteMsg(ctx, 200))
	k, err := c.stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "d", AckPolicy: jetstream.AckExplicitPolicy, FilterSubject: "s.3"})
	check(err)
	for i := range 4 {
		m, err := k.Next()
		check(err)
		if i != 2 {
			check(m.DoubleAck(ctx))
		}
	}
}

// contents describes a stream, all its messages and its consumer.
func (c *client) contents(ctx context.Context, t *testing.T) (lines []string) {
	stream, err := c.js.Stream(ctx, "S")
	if err != nil {
		t.Fatal(err)
	}
	i, err := stream.Info(ctx, jetstream.WithDeletedDetails(true))
	if err != nil {
		t.Fatal(err)
	}
	lines = append(lines, fmt.Sprint(i.State.Msgs, i.State.FirstSeq, i.State.LastSeq, i.State.Deleted, i.Config.Subjects, i.Config.Description))
	for sequence := i.State.FirstSeq; sequence <= i.State.LastSeq; sequence++ {
		if m, err := stream.GetMsg(ctx, sequence); err == nil {
			lines = append(lines, fmt.Sprint(sequence, m.Subject, m.Header, len(m.Data), m.Time.UnixMilli()))
		}
	}
	k, err := stream.Consumer(ctx, "d")
	if err != nil {
		t.Fatal(err)
	}
	info := k.CachedInfo()
	return append(lines, fmt.Sprint(info.Delivered.Consumer, info.Delivered.Stream, info.AckFloor.Consumer, info.NumAckPending, info.NumPending))
}

// A backup of one server can be restored into the other, and into the same. The stream then goes on
// after its last message.
func TestBackupsMoveBetweenServers(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	names := []string{"nats-server", "Troupe"}
	servers := []*client{connect(t, startReference(t)), connect(t, startTroupe(t))}
	for i, from := range servers {
		from.fill(ctx, t, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.*"}, Description: "text"})
		want, backup := from.contents(ctx, t), from.backUp(ctx, t, "S")
		if err := from.js.DeleteStream(ctx, "S"); err != nil {
			t.Fatal(err)
		}
		for j, to := range servers {
			refuseError(t, to.restore(ctx, t, "S", backup))
			if got := to.contents(ctx, t); !slices.Equal(got, want) {
				t.Errorf("%s to %s: %d lines instead of %d, the first %s\nand not              %s\nthe last %s\nand not  %s", names[i], names[j], len(got), len(want), got[0], want[0], got[len(got)-1], want[len(want)-1])
			}
			if a, err := to.js.Publish(ctx, "s.1", nil); err != nil || a.Sequence != 201 {
				t.Errorf("%s to %s: %+v, %v", names[i], names[j], a, err)
			}
			if err := to.js.DeleteStream(ctx, "S"); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// A stream without messages keeps its place, one that deletes what nobody wants keeps the others,
// and half a backup leaves nothing.
func TestOddBackups(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	c := connect(t, startTroupe(t))
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	stream, err := c.js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.*"}, Retention: jetstream.InterestPolicy})
	check(err)
	_, err = stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "d", AckPolicy: jetstream.AckExplicitPolicy, FilterSubject: "s.1"})
	check(err)
	for i := range 10 {
		_, err = c.js.Publish(ctx, fmt.Sprint("s.", i%2), []byte("text"))
		check(err)
	}
	wanted := c.backUp(ctx, t, "S")
	check(stream.Purge(ctx))
	empty := c.backUp(ctx, t, "S")
	check(c.js.DeleteStream(ctx, "S"))

	half := wanted
	half.data = half.data[:len(half.data)/2]
	if answer := c.restore(ctx, t, "S", half); !bytes.Contains(answer, []byte(`"err_code":10062`)) {
		t.Errorf("half a backup: %s", answer)
	}
	for err == nil { // the topic is being deleted
		_, err = c.js.Stream(ctx, "S")
	}
	for _, one := range []struct {
		backup          saved
		messages, first uint64
	}{{empty, 0, 11}, {wanted, 5, 2}} {
		refuseError(t, c.restore(ctx, t, "S", one.backup))
		stream, err := c.js.Stream(ctx, "S")
		check(err)
		if s := stream.CachedInfo().State; s.Msgs != one.messages || s.FirstSeq != one.first || s.LastSeq != 10 {
			t.Errorf("the state after a restore is %+v", s)
		}
		if a, err := c.js.Publish(ctx, "s.1", nil); err != nil || a.Sequence != 11 {
			t.Errorf("after a restore: %+v, %v", a, err)
		}
		check(c.js.DeleteStream(ctx, "S"))
	}
}

// A restored stream goes on after the last copy that its backup has of a source.
func TestRestoredStreamCopiesNothingAgain(t *testing.T) {
	t.Parallel()
	c := connect(t, startTroupe(t))
	c.runScript(t, `create A "subjects":["a.*"]
		create S "sources":[{"name":"A"}]
		publish a.a 0 & a.b 0 => 1 & 2
		messages S => 1:a.a 2:a.b`)
	backup := c.backUp(t.Context(), t, "S")
	c.runScript(t, "api STREAM.DELETE.S\npublish a.c 0 => 3")
	refuseError(t, c.restore(t.Context(), t, "S", backup))
	c.runScript(t, "messages S => 1:a.a 2:a.b 3:a.c")
}
